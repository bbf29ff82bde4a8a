-- Retries the failed jobs of a queue in place, as retry_job does, and returns how many. Superseded jobs are omitted.
-- Reads the failed jobs of the queue.
-- filter: all of its keys must match, and none may be null or empty: job_type ("" for jobs without one); tags (all of
-- them); singleton_key; error (substring of the last message); failed_after, failed_before (timestamps); payload (JSON
-- that the payload contains). Its key extra_attempts (default 1) applies to each job.
-- Raises PB001, PB006 (the policy does not allow one of them; none is retried), 22004, 22007 (invalid timestamp) or
-- 22023.
create or replace function pgbaton.retry_jobs(queue text, filter jsonb default '{}')
returns bigint
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
    v_job_ids bigint[];
    v_job_id bigint;
    v_extra_attempts integer;
    v_retried bigint[];
begin
    perform pgbaton._require_action(v_queue, 'operate');
    perform pgbaton._check_filter(filter, array[
        'job_type', 'tags', 'singleton_key', 'error', 'failed_after', 'failed_before', 'payload', 'extra_attempts'
    ]);
    v_extra_attempts := coalesce((filter ->> 'extra_attempts')::integer, 1);
    -- Omits jobs that another transaction retries concurrently.
    v_job_ids := pgbaton._lock_failed_jobs(pgbaton._dead_job_ids(v_queue.id, filter), false);
    v_job_ids := pgbaton._without_superseded(v_job_ids, is_in_place => true);
    v_retried := pgbaton._retry_jobs(v_queue.name, v_job_ids, v_extra_attempts);
    for v_job_id in select unnest(v_job_ids) except select unnest(v_retried) order by 1 loop
        perform pgbaton.retry_job(queue, v_job_id, v_extra_attempts);
    end loop;
    return cardinality(v_job_ids);
end;
$$;
