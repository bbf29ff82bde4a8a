-- The jobs of a queue (null: of all) that had an error, grouped by cause, the most frequent first. A cause is the start
-- of the last error with # for each number, UUID, email address and word that contains a digit. Pass it as the filter
-- key cause to find_jobs or act_on_jobs. Reads the latest max_jobs such jobs of each queue or, for retries, a sample of
-- the live jobs and the latest 1,000 failed attempts.
-- max_jobs: how many of the latest dead letters or expired jobs to group, up to 1,000,000.
-- state: failed for dead letters, which only an operator may ask for; retry for jobs that wait for a retry or are
-- running one because an attempt failed, crashed or lost its lease; or expired for jobs that expired after an attempt
-- in the last day. The last two have separate rows for each queue. Above 500 retries in a queue, or behind 10,000 ready
-- jobs, their counts are estimates.
-- Raises PB001, PB009 or 22023.
create or replace function pgbaton.failure_causes(
    queue text default null, max_jobs integer default 100000, state text default 'failed'
)
returns setof pgbaton.failure_cause
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := case state
        when 'failed' then pgbaton._operator_queues(queue, 'dead letters') else pgbaton._queue_filter(queue, 'monitor')
    end;
begin
    perform pgbaton._check_max_rows('max_jobs', max_jobs, 1000000);
    if (state in ('failed', 'retry', 'expired')) is not true then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('state is %s', pgbaton._quoted(state)),
            hint = 'Pass failed, retry or expired.';
    end if;
    return query select * from pgbaton._failure_causes(v_queue_ids, state, max_jobs, pgbaton._now());
end;
$$;
