create or replace function pgbaton._check_job_fields(jobs jsonb)
returns void
language plpgsql immutable parallel safe
as $$
declare
    v_wrong record;
begin
    select f.key, f.value, e.ordinal into v_wrong
    from jsonb_array_elements(jobs) with ordinality as e (job, ordinal)
    cross join lateral jsonb_object_keys(e.job) as k (key)
    cross join lateral (select k.key, e.job -> k.key as value offset 0) as f
    where jsonb_typeof(f.value) <> 'null' and case
        when f.key in ('payload', 'headers', 'keys_if_undelivered', 'singleton_key', 'job_type', 'dedup_id') then false
        when f.key in ('priority', 'max_attempts', 'delay', 'retry_delay', 'debounce', 'max_wait')
            then jsonb_typeof(f.value) not in ('number', 'string')
        when f.key = 'retry_backoff' then jsonb_typeof(f.value) in ('array', 'object')
        -- 20300101 is a date. A Unix time is not.
        when f.key = 'run_at' then jsonb_typeof(f.value) <> 'string' and f.value::text !~ '^[0-9]{6,8}$'
        when f.key in ('tags', 'backoff_schedule') then case jsonb_typeof(f.value)
            when 'array' then jsonb_path_exists(f.value, 'strict $[*] ? (@.type() == "array")')
            when 'string' then f.value #>> '{}' not like '%{%'  -- not an array literal
            else true
        end
        when f.key in ('after', 'after_ordinals') then jsonb_typeof(f.value) <> 'array'
            -- Who has no integers of 64 bits has ids as texts.
            or jsonb_path_exists(
                f.value, 'strict $[*] ? (@.type() == "boolean" || @.type() == "array" || @.type() == "object")'
            )
        else jsonb_typeof(f.value) <> 'string'
    end
    order by e.ordinal
    limit 1;
    if found then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('job %s has %s as %s', v_wrong.ordinal, left(v_wrong.value::text, 60), v_wrong.key),
            hint = 'Pass ' || case
                when v_wrong.key in ('priority', 'max_attempts') then 'a whole number, without quotes.'
                when v_wrong.key = 'retry_backoff' then 'true or false.'
                when v_wrong.key = 'tags' then 'a list of texts, such as ["a", "b"].'
                when v_wrong.key = 'backoff_schedule' then 'a list of durations, such as ["1 second", "1 minute"].'
                when v_wrong.key in ('after', 'after_ordinals') then 'a list of numbers, such as [17, 18].'
                when v_wrong.key = 'run_at' then 'an instant as text, such as "2030-01-01T00:00:00Z".'
                when v_wrong.key in ('delay', 'retry_delay', 'debounce', 'max_wait')
                    then 'a duration as text, such as "90 seconds".'
                else 'a text, in quotes.'
            end;
    end if;
end;
$$;
comment on function pgbaton._check_job_fields(jsonb) is
'Raises 22023 if a field of a job has a JSON type that cannot be converted to the type of its parameter. _parse_jobs
does the conversion and checks the values.';
