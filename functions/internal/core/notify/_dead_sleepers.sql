-- Locks the sleepers that are more than a minute late, whose workers are presumed dead, and returns their ids as text.
-- Skips locked rows, and returns none above READ COMMITTED.
create or replace function pgbaton._dead_sleepers()
returns text[]
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._sleeper_floor();
    v_max_rows constant integer := pgbaton._row_limit_in_time(10000);
begin
    if not pgbaton._is_read_committed() then
        return '{}';
    end if;
    return pgbaton._found_rows(v_max_rows, array(
        select o.id::text from pgbaton.sleeper as o
        where o.id >= v_floor and o.asleep_until < pgbaton._now() - interval '1 minute'
        limit v_max_rows
        for update skip locked
    ));
end;
$$;
