-- Validates and returns a filter of find_jobs. Raises 22007 or 22023.
create or replace function pgbaton._job_filter(filter jsonb)
returns jsonb
language plpgsql stable
as $$
begin
    perform pgbaton._check_filter(filter, array[
        'ids', 'queue', 'states', 'job_type', 'tags', 'singleton_key', 'worker_id', 'error', 'payload', 'created_after',
        'created_before', 'ended_after', 'ended_before', 'extra_attempts', 'cause', 'holds_key', 'text',
        'min_attempts', 'lost_lease', 'fields'
    ]);
    -- A message would stand for its whole cause: "status 404" for "status 503" too.
    if filter ? 'cause' and pgbaton._error_cause(filter ->> 'cause') <> filter ->> 'cause' then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'filter has a message instead of a cause',
            hint = 'Pass a cause as it is listed, with # for numbers. To match a message, filter by error instead.';
    end if;
    return filter;
end;
$$;
