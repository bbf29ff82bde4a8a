-- Raises 22004 if run_id is null, and 22023 if it is empty or longer than 1024 bytes.
create or replace function pgbaton._check_run_id(run_id text)
returns void
language plpgsql immutable parallel safe
as $$
begin
    if run_id is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'run_id is null',
            hint = 'Pass a run_id. Data that is sent again with the same run_id is enqueued only once.';
    elsif run_id = '' or octet_length(run_id) > 1024 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'run_id is empty or longer than 1024 bytes',
            hint = 'Pass a short name that is the same when the run is repeated.';
    end if;
end;
$$;
