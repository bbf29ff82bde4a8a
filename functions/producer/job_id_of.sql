-- The id of the last job that was enqueued with this dedup_id, even if it was cancelled; null if the dedup_id is
-- unknown or no longer retained.
-- dedup_id: your own id for the job.
-- Raises PB001 or 22004.
create or replace function pgbaton.job_id_of(queue text, dedup_id text)
returns bigint
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
begin
    perform pgbaton._require_action(v_queue, 'enqueue');
    return (
        select d.job_id from pgbaton.dedup as d
        where d.queue_id = v_queue.id and d.dedup_id = job_id_of.dedup_id
    );
end;
$$;
