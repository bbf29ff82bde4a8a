-- Raises the sleeper floor, and gives the live rows new ids if they lie far apart. This keeps scans of sleepers short
-- even while an old snapshot prevents the removal of dead rows. Does nothing above READ COMMITTED.
create or replace function pgbaton._compact_sleepers()
returns void
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._sleeper_floor();
    -- Read before the snapshot of the next statement, which does not see uncommitted registrations. The floor then
    -- stays 64 ids below what was the newest id before they committed; _look_for_work relies on that.
    v_last constant bigint := pg_sequence_last_value('pgbaton.sleeper_id_seq');
    v_first bigint;
    v_count bigint;
begin
    if not pgbaton._is_read_committed() then
        return;
    end if;
    select min(s.id), count(*) into v_first, v_count from pgbaton.sleeper as s where s.id >= v_floor;
    if least(v_first, v_last - 64) > v_floor then
        perform setval('pgbaton.sleeper_floor_seq', least(v_first, v_last - 64));
    end if;
    -- Most entries between the live rows are dead. Move the rows to the end, so that the next call can raise the floor.
    if v_last - v_first > 64 + 2 * v_count then
        update pgbaton.sleeper as s set id = nextval('pgbaton.sleeper_id_seq')
        where s.id = any (array(
            select o.id from pgbaton.sleeper as o
            where o.id between v_floor and v_last
            order by o.id
            limit pgbaton._row_limit_in_time(10000)
            for update skip locked
        ));
    end if;
end;
$$;
