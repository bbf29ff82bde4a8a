-- Wakes every worker that is idle on a lane of this queue. Call it when all of the queue's jobs may have become
-- claimable.
create or replace function pgbaton._wake_all_lanes(queue_id integer)
returns void
language plpgsql volatile
as $$
begin
    -- Take the lock by which _is_seen_by_all recognizes this transaction, even if it wrote no span. Otherwise a worker
    -- that registers between the next statement and the commit would sleep through the jobs.
    lock table pgbaton.span in row exclusive mode;
    perform pgbaton._wake_lanes(
        array(select l.id from pgbaton.lane as l where l.queue_id = _wake_all_lanes.queue_id),
        jobs => 2147483647  -- so that none is left as a standby
    );
end;
$$;
