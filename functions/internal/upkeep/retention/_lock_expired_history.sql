-- Locks and returns those of the history spans with these first ids that are past their retention, skipping locked
-- ones. The time is checked again because a late completion may have changed it. The order and enable_sort force the
-- index on lo, as in _lock_history_rows.
create or replace function pgbaton._lock_expired_history(at timestamptz, los bigint[])
returns pgbaton.job_history[]
language plpgsql volatile
set enable_sort = off
as $$
begin
    return array(
        select h from pgbaton.job_history as h
        where h.lo = any (los) and h.finished_at < pgbaton._retention_cutoff(
            at, (select q.retention from pgbaton.queue as q where q.id = h.queue_id)
        )
        order by h.lo
        for update skip locked
    );
end;
$$;
