-- What an unsettled worker of these queues may miss, because its producer is open and will not notify it: a job that is
-- claimable (has_silent_job), or the next job of a key that has run dry (has_dry_key). Call it before the events and
-- the jobs are read, since that producer may commit meanwhile.
-- is_new: its row is not committed yet, so a producer that begins now misses it too.
create or replace function pgbaton._missed_commits(
    queue_ids integer[], at timestamptz, is_new boolean, out has_silent_job boolean, out has_dry_key boolean
)
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
begin
    has_silent_job := is_new or pgbaton._has_silent_producers(queue_ids, at, false);
    if v_event_floor is not null and (is_new or pgbaton._has_silent_producers(queue_ids, at, true)) then
        has_dry_key := exists (
            select from pgbaton.baton_release as r
            where r.id >= v_event_floor and r.queue_id + 0 = any (queue_ids) and r.parent_id is null
        );
    end if;
end;
$$;
