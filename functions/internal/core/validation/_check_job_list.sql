-- Checks the shape of the list of enqueue_jobs: an array of objects with known keys and values of the right JSON types.
-- Raises 22004 or 22023.
create or replace function pgbaton._check_job_list(jobs jsonb)
returns void
language plpgsql immutable parallel safe
as $$
declare
    v_kinds constant jsonb := '{
        "payload": "any", "priority": "integer", "singleton_key": "any", "job_type": "any", "tags": "texts",
        "run_at": "instant", "delay": "duration", "max_attempts": "integer", "retry_delay": "duration",
        "retry_backoff": "boolean", "backoff_schedule": "durations", "keys_if_undelivered": "any", "dedup_id": "any",
        "on_duplicate": "text", "headers": "any", "after": "ids", "on_failed": "text", "debounce": "duration",
        "max_wait": "duration", "after_ordinals": "ids", "expires_at": "instant", "expires_in": "duration"
    }'::jsonb;
    v_bad record;
    v_bad_ordinal bigint;
begin
    if jsonb_typeof(jobs) = 'array' then
        select e.ordinal into v_bad_ordinal
        from jsonb_array_elements(jobs) with ordinality as e (job, ordinal)
        where jsonb_typeof(e.job) <> 'object'
        limit 1;
    end if;
    if jobs is null or jsonb_typeof(jobs) <> 'array' or v_bad_ordinal is not null then
        raise exception using
            errcode = case when jobs is null then 'null_value_not_allowed' else 'invalid_parameter_value' end,
            message = 'jobs is not an array of objects' || coalesce(': job ' || v_bad_ordinal || ' is invalid', ''),
            hint = 'Pass for example [{"payload": {"order": 1}, "singleton_key": "a"}].';
    end if;
    select k.key, f.kind, f.value, e.ordinal into v_bad
    from jsonb_array_elements(jobs) with ordinality as e (job, ordinal)
    cross join lateral jsonb_object_keys(e.job) with ordinality as k (key, ordinal)
    cross join lateral (select v_kinds ->> k.key as kind, e.job -> k.key as value offset 0) as f
    where f.kind is null or f.kind <> 'any' and jsonb_typeof(f.value) <> 'null' and case
        when f.kind in ('integer', 'duration') then jsonb_typeof(f.value) not in ('number', 'string')
        when f.kind = 'boolean' then jsonb_typeof(f.value) in ('array', 'object')
        -- Accepts a date as a number, such as 20300101, but not a Unix time.
        when f.kind = 'instant' then jsonb_typeof(f.value) <> 'string' and f.value::text !~ '^[0-9]{6,8}$'
        when f.kind in ('texts', 'durations') then case jsonb_typeof(f.value)
            when 'array' then jsonb_path_exists(f.value, 'strict $[*] ? (@.type() == "array")')
            when 'string' then f.value #>> '{}' not like '%{%'  -- not an array literal
            else true
        end
        -- Clients without 64-bit integers send ids as strings.
        when f.kind = 'ids' then jsonb_typeof(f.value) <> 'array' or jsonb_path_exists(
            f.value, 'strict $[*] ? (@.type() == "boolean" || @.type() == "array" || @.type() == "object")'
        )
        else jsonb_typeof(f.value) <> 'string'
    end
    order by f.kind is not null, e.ordinal, k.ordinal
    limit 1;
    if found and v_bad.kind is null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('job %s has the unknown key %s', v_bad.ordinal, pgbaton._quoted(v_bad.key)),
            hint = 'Valid keys are after_ordinals and the parameters of pgbaton.enqueue_job() except queue.';
    elsif found then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('job %s has an invalid %s for %s', v_bad.ordinal, jsonb_typeof(v_bad.value), v_bad.key),
            hint = 'Pass ' || case v_bad.kind
                when 'integer' then 'a whole number, without quotes.'
                when 'boolean' then 'true or false.'
                when 'texts' then 'a list of strings, such as ["a", "b"].'
                when 'durations' then 'a list of durations, such as ["1 second", "1 minute"].'
                when 'ids' then 'a list of numbers, such as [17, 18].'
                when 'instant' then 'a timestamp string, such as "2030-01-01T00:00:00Z".'
                when 'duration' then 'a duration string, such as "90 seconds".'
                else 'a string, in quotes.'
            end;
    end if;
end;
$$;
