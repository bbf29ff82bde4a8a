-- Checks the options of a job and returns them; null if it has none of its own. Raises 22023 for a value out of range,
-- and PB011 for large headers.
create or replace function pgbaton._job_options(
    max_attempts integer,
    retry_delay interval,
    retry_backoff boolean,
    backoff_schedule interval[],
    keys_if_undelivered jsonb,
    headers jsonb
)
returns pgbaton.job_options
language plpgsql immutable parallel safe
as $$
declare
    v_headers constant jsonb := nullif(headers, '{}');
begin
    if num_nonnulls(
        max_attempts, retry_delay, retry_backoff, backoff_schedule, keys_if_undelivered, v_headers
    ) = 0 then
        return null;
    end if;
    if max_attempts is not null then
        perform pgbaton._check_max_attempts(max_attempts, 'the queue''s default');
    end if;
    if num_nonnulls(retry_delay, backoff_schedule, keys_if_undelivered) > 0 then
        perform pgbaton._check_duration('retry_delay', retry_delay), pgbaton._check_retry_schedule(backoff_schedule),
            pgbaton._check_key_paths(keys_if_undelivered);
    end if;
    if v_headers is not null then
        perform pgbaton._check_headers(v_headers);
    end if;
    -- A schedule of n waits means n retries, unless the caller says otherwise.
    return row(
        coalesce(max_attempts, cardinality(backoff_schedule) + 1),
        retry_delay, retry_backoff, backoff_schedule[:], keys_if_undelivered, v_headers
    )::pgbaton.job_options;
end;
$$;
