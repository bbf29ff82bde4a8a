-- Notifies the workers that are idle on these queues (null: all), regardless of their job types and tags. workers: how
-- many of those that take turns to wake for each distinct filter; all by default. Call it after the write that makes
-- jobs claimable, or that leaves a release row for the next claim. check_in: see _notify_sleepers.
create or replace function pgbaton._wake_queues(
    queue_ids integer[], workers bigint default null, check_in interval default null
)
returns void
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._floor_for_waking();
    v_sleepers pgbaton.sleeper[];
begin
    -- Take the lock by which _is_seen_by_all recognizes this transaction, even if it wrote no span. Otherwise a worker
    -- that registers between the next statement and the commit would sleep through the jobs.
    lock table pgbaton.span in row exclusive mode;
    select array_agg(s) into v_sleepers
    from pgbaton.sleeper as s
    where s.id >= v_floor
        and (_wake_queues.queue_ids is null or s.queue_ids is null or s.queue_ids && _wake_queues.queue_ids);
    if v_sleepers is not null then
        perform pgbaton._notify_sleepers(v_sleepers, workers, null, true, check_in => check_in);
    end if;
end;
$$;
