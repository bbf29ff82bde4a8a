-- Groups the outcomes that one statement can apply. Completions come first, which brings each key batch to the job that
-- ends it. Raises 22023.
create or replace function pgbaton._outcome_groups(outcomes jsonb)
returns table (
    lease_token bigint, outcome text, retryable boolean, run_in interval, ordinals bigint[], job_ids bigint[],
    results jsonb[], messages text[], stacks text[]
)
language plpgsql stable
as $$
declare
    v_fields constant text[] := array[
        'job_id', 'lease_token', 'outcome', 'result', 'error_message', 'error_stack', 'retryable', 'run_in',
        'rest_started', 'retry_group', 'isolate', 'pause', 'min_run_in', 'progress', 'current_stage', 'events_count',
        'claimed_at', 'expire_early', 'announces_expiry'
    ];
    v_bad jsonb := outcomes;
begin
    if jsonb_typeof(outcomes) = 'array' then
        select e.value into v_bad from jsonb_array_elements(outcomes) as e (value)
        where case when jsonb_typeof(e.value) = 'object' then e.value - v_fields <> '{}' else true end;
    end if;
    if v_bad is not null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = case
                when v_bad = outcomes or jsonb_typeof(v_bad) <> 'object' then 'outcomes is not an array of objects'
                else format('outcomes has the unknown field %s', (
                    select pgbaton._quoted(min(k.key)) from jsonb_object_keys(v_bad - v_fields) as k (key)
                ))
            end,
            hint = format('Pass a JSON array of objects with the fields %s.', array_to_string(v_fields, ', '));
    end if;
    return query
    select
        o.lease_token, coalesce(o.outcome, 'completed'), coalesce(o.retryable, true), o.run_in,
        array_agg(o.ordinality), array_agg(o.job_id), case when count(o.result) > 0 then array_agg(o.result) end,
        array_agg(o.error_message), array_agg(o.error_stack)
    from rows from (jsonb_to_recordset(outcomes) as (
        job_id bigint, lease_token bigint, outcome text, result jsonb, error_message text, error_stack text,
        retryable boolean, run_in interval, rest_started boolean, retry_group bigint, isolate boolean,
        expire_early boolean, announces_expiry boolean
    )) with ordinality as o
    group by 1, 2, 3, 4
    order by coalesce(o.outcome, 'completed') <> 'completed', min(o.ordinality);
exception when invalid_text_representation or numeric_value_out_of_range or invalid_datetime_format
    or datetime_field_overflow or interval_field_overflow
then
    raise exception using
        errcode = 'invalid_parameter_value',
        message = format('outcomes has an invalid value: %s', pgbaton._conversion_error(sqlerrm)),
        hint = 'job_id, lease_token and retry_group are integers, retryable, rest_started, isolate, '
            'expire_early and announces_expiry are booleans, and run_in is an interval such as "5 s".';
end;
$$;
