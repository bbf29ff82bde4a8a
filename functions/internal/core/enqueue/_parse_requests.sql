-- Converts a list that passed _check_job_list to checked requests, null if it is empty. Raises 22004, 22023, PB010 or
-- PB011, naming the first bad job.
create or replace function pgbaton._parse_requests(queue pgbaton.queue, jobs jsonb)
returns pgbaton.enqueue_request[]
language plpgsql volatile
as $$
declare
    v_job jsonb;
    v_ordinal integer := 0;
    v_request pgbaton.enqueue_request;
    v_requests pgbaton.enqueue_request[];
    v_labels text;
    v_known_labels text[];  -- the first lanes of the call, so that most jobs need no lookup
    v_known_lane_ids integer[];
    v_hint text;
begin
    for v_job in select jsonb_array_elements(jobs) loop
        v_ordinal := v_ordinal + 1;
        v_request := jsonb_populate_record(null::pgbaton.enqueue_request, v_job);
        v_request.payload := coalesce(v_job -> 'payload', '{}');  -- a JSON null is a payload
        v_request.priority := coalesce(v_request.priority, 100);
        v_request.job_type := coalesce(v_request.job_type, '');
        v_request.tags := coalesce(v_request.tags, '{}');
        v_request.on_failed := coalesce(v_request.on_failed, 'wait');
        if v_job ?| '{expires_at,expires_in}' then
            perform pgbaton._check_deadline((v_job ->> 'expires_at')::timestamptz, (v_job ->> 'expires_in')::interval);
        end if;
        v_labels := row(v_request.priority, v_request.job_type, v_request.tags)::text;
        v_request.lane_id := v_known_lane_ids[array_position(v_known_labels, v_labels)];
        v_requests[v_ordinal] := pgbaton._check_request(queue, v_request, v_ordinal);
        if v_request.lane_id is null and v_known_lane_ids[100] is null then
            v_known_labels := array_append(v_known_labels, v_labels);
            v_known_lane_ids := array_append(v_known_lane_ids, (v_requests[v_ordinal]).lane_id);
        end if;
    end loop;
    return v_requests;
exception
    when invalid_parameter_value or null_value_not_allowed or sqlstate 'PB010' or sqlstate 'PB011' then
        get stacked diagnostics v_hint = pg_exception_hint;
        raise exception using errcode = sqlstate, message = format('job %s: %s', v_ordinal, sqlerrm), hint = v_hint;
    when invalid_text_representation or invalid_datetime_format or datetime_field_overflow
        or interval_field_overflow or numeric_value_out_of_range
    then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('job %s has a value of the wrong type: %s', v_ordinal, pgbaton._conversion_error(sqlerrm)),
            hint = 'Use the types of the parameters of pgbaton.enqueue_job(): numbers, ISO timestamps, intervals.';
end;
$$;
