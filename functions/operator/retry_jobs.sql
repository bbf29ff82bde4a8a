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
    v_extra_attempts integer;
begin
    perform pgbaton._require_action(v_queue, 'operate');
    perform pgbaton._check_filter(filter, array[
        'job_type', 'tags', 'singleton_key', 'error', 'failed_after', 'failed_before', 'payload', 'extra_attempts'
    ]);
    v_extra_attempts := coalesce((filter ->> 'extra_attempts')::integer, 1);
    -- Omits jobs that another transaction retries concurrently.
    v_job_ids := pgbaton._lock_dead_letters(pgbaton._dead_job_ids(v_queue.id, filter));
    v_job_ids := pgbaton._without_superseded(v_job_ids, is_in_place => true);
    if pgbaton._revive_jobs(v_job_ids, true, v_extra_attempts) < cardinality(v_job_ids) then
        -- Raises the reason for the first job that was omitted.
        perform pgbaton.retry_job(queue, i.id, v_extra_attempts)
        from unnest(pgbaton._lock_dead_letters(v_job_ids)) as i (id);
    end if;
    return cardinality(v_job_ids);
end;
$$;
