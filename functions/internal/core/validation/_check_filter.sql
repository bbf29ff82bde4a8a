-- Raises 22023 unless filter is an object whose keys are among names, each with a value of the right type that is not
-- empty. Raises 22007 for an invalid timestamp.
create or replace function pgbaton._check_filter(filter jsonb, names text[])
returns void
language plpgsql stable
set timezone = 'UTC'
as $$
declare
    v_unknown text;
    v_wrong text;
begin
    if filter is null or jsonb_typeof(filter) <> 'object' then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'filter is not an object',
            hint = format(
                'Pass an object with any of the keys %s; {} matches all jobs.', array_to_string(names, ', ')
            );
    end if;
    select k.key into v_unknown from jsonb_object_keys(filter) as k (key) where k.key <> all (names) limit 1;
    if found then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'filter has the unknown key ' || pgbaton._quoted(v_unknown),
            hint = format('The keys are %s.', array_to_string(names, ', '));
    end if;
    -- An empty list or object is contained in any other, so it widens a payload at any depth.
    select e.key into v_wrong
    from jsonb_each(filter) as e (key, value)
    where e.value = 'null' or e.value = '""' and e.key <> 'job_type'
        or e.key = 'tags' and e.value ? '' or e.key = 'fields' and e.value @? 'strict $.* ? (@ == "")'
        or e.value @? 'strict $.** ? (@.type() == "array" && @.size() == 0 || @.type() == "object" && !exists(@.*))'
    limit 1;
    if found then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('filter has an empty value for %s', v_wrong),
            hint = 'Give the condition a value, or leave its key out.';
    end if;
    select e.key into v_wrong
    from jsonb_each(filter) as e (key, value)
    where e.key <> 'payload' and case
        when e.key = 'fields' then jsonb_typeof(e.value) <> 'object'
            or e.value @? 'strict $.* ? (@.type() <> "string")' or e.value ? ''
        when e.key in ('tags', 'states') then jsonb_typeof(e.value) <> 'array'
            or jsonb_path_exists(e.value, 'strict $[*] ? (@.type() <> "string")')
        when e.key = 'ids' then jsonb_typeof(e.value) <> 'array' or exists (
            select from jsonb_array_elements(e.value) as i (id) where i.id::text !~ '^[0-9]{1,18}$'
        )
        when e.key = 'extra_attempts' then e.value::text !~ '^([0-9]{1,6}|1000000)$'
        when e.key = 'min_attempts' then e.value::text !~ '^[0-9]{1,9}$'
        when e.key in ('holds_key', 'lost_lease') then jsonb_typeof(e.value) <> 'boolean'
        else jsonb_typeof(e.value) <> 'string'
    end
    limit 1;
    if found then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('filter has an invalid %s for %s', jsonb_typeof(filter -> v_wrong), v_wrong),
            hint = 'tags and states are arrays of strings, ids is an array of numbers, extra_attempts and '
                'min_attempts are non-negative integers, payload is JSON, fields is an object of strings, and '
                'holds_key and lost_lease are true or false. The rest are strings.';
    end if;
    select s.state into v_wrong from jsonb_array_elements_text(filter -> 'states') as s (state)
    where s.state not in ('given_up', 'expired') and s.state <> all (enum_range(null::pgbaton.job_state)::text[])
    limit 1;
    if found then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'filter has the unknown state ' || pgbaton._quoted(v_wrong),
            hint = 'The states are ' || array_to_string(enum_range(null::pgbaton.job_state), ', ')
                || ', expired and given_up.';
    end if;
    for v_wrong in select k.key from jsonb_object_keys(filter) as k (key) where k.key ~ '_(after|before)$' loop
        begin
            perform (filter ->> v_wrong)::timestamptz;
        exception when data_exception then
            raise exception using
                errcode = 'invalid_datetime_format',
                message = format('filter has an invalid timestamp for %s', v_wrong),
                hint = 'Pass a timestamp such as 2030-01-31T08:00:00Z.';
        end;
    end loop;
end;
$$;
