-- Stores the row from _own_sleeper under a new id, which keeps live rows above the floor. If the worker has no row, or
-- it has been locked, woken or deleted since, the registration starts again as unsettled. Never waits for a lock.
-- Every sixteenth id also triggers compaction and the removal of dead sleepers.
create or replace function pgbaton._register_sleeper(sleeper pgbaton.sleeper)
returns void
language plpgsql volatile
as $$
declare
    v_old_id constant bigint := sleeper.id;
begin
    sleeper.id := nextval('pgbaton.sleeper_id_seq');
    -- Producers see the old version until this commits, so the registration has no gap. A locked row is about to be
    -- deleted by a producer whose transaction may be long, so it is skipped.
    if v_old_id is not null then
        update pgbaton.sleeper as s
        set id = sleeper.id, asleep_until = sleeper.asleep_until, registered_by = sleeper.registered_by,
            seen_from = sleeper.seen_from, is_settled = sleeper.is_settled, takes_turns = sleeper.takes_turns,
            limited_ids = sleeper.limited_ids, expected_by = sleeper.expected_by, filter_id = sleeper.filter_id,
            announced_at = null
        where s.id = any (array(
            select o.id from pgbaton.sleeper as o
            where o.id = v_old_id and o.queue_ids is not distinct from sleeper.queue_ids
            for update skip locked
        ));
    end if;
    if not found then
        perform pgbaton._unregister_sleeper(sleeper.worker_id);
        sleeper.registered_by := pg_current_xact_id();
        sleeper.seen_from := null;
        sleeper.is_settled := false;
        sleeper.announced_at := null;
        insert into pgbaton.sleeper values (sleeper.*);
    end if;
    if sleeper.id % 16 = 0 then
        perform pgbaton._tidy_sleepers();
    end if;
end;
$$;
