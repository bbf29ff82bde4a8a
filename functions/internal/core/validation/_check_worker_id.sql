-- Raises 22004 or 22023 unless worker_id has 1 to 255 bytes.
create or replace function pgbaton._check_worker_id(worker_id text)
returns void
language plpgsql immutable parallel safe
as $$
begin
    if worker_id is null or worker_id = '' or octet_length(worker_id) > 255 then
        raise exception using
            errcode = case
                when worker_id is null then 'null_value_not_allowed' else 'invalid_parameter_value'
            end,
            message = 'worker_id is null, empty or longer than 255 bytes',
            hint = 'Give each worker a unique name, for example its host and process id.';
    end if;
end;
$$;
