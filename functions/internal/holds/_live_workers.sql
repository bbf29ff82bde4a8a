-- The workers with a heartbeat in the last two minutes that may work on a queue. subscribes: whether it handles the
-- queue and this job type (null: any); null if its heartbeats do not say.
create or replace function pgbaton._live_workers(queue pgbaton.queue, job_type text, at timestamptz)
returns table (worker_id text, tags text[], subscribes boolean)
language plpgsql stable
as $$
begin
    return query
    select w.worker_id, w.tags, case when w.subscriptions is not null then exists (
        select from jsonb_array_elements(w.subscriptions) as s (entry)
        where coalesce(s.entry ->> 'queue' = queue.name, true)
            and coalesce(s.entry ->> 'job_type' = job_type, not s.entry -> 'except' ? job_type, true)
    ) end
    from pgbaton.worker as w
    where not pgbaton._is_silent(w.heartbeat_at, at) and (w.queue_ids = '{}' or queue.id = any (w.queue_ids));
end;
$$;
