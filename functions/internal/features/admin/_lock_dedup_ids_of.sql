-- Locks the dedup ids of these jobs, sorted, before a requeue locks their spans. That waits for an open transaction
-- that replaces one of them, so that _superseded_by sees the new job.
create or replace function pgbaton._lock_dedup_ids_of(queue_ids integer[], job_ids bigint[])
returns void
language plpgsql volatile
as $$
begin
    perform from pgbaton.dedup as d
    where d.queue_id = any (queue_ids) and d.job_id = any (job_ids)
    order by d.queue_id, d.dedup_id
    for update;
end;
$$;
