-- Raises 22023 unless this entry of a list of subscriptions is valid. ordinal: its number, for the message.
create or replace function pgbaton._check_subscription(entry jsonb, ordinal integer)
returns void
language plpgsql stable
as $$
declare
    v_is_valid boolean := false;
begin
    if jsonb_typeof(entry) = 'object' then
        begin
            v_is_valid := entry - '{queue,job_type,except,min_jobs,jobs_per_key,max_wait}'::text[] = '{}'
                and jsonb_typeof(entry -> 'queue') = 'string'
                and coalesce(jsonb_typeof(entry -> 'job_type') in ('string', 'null'), true)
                and (not entry ? 'except' or entry ->> 'job_type' is null and jsonb_typeof(entry -> 'except') = 'array'
                    and not entry @? 'strict $.except[*] ? (@.type() != "string")')
                and (not entry ?| '{min_jobs,jobs_per_key,max_wait}' or (entry ->> 'max_wait')::interval >= '0'
                    and (entry ->> 'min_jobs')::integer between 1 and 100000
                    and coalesce((entry ->> 'jobs_per_key')::integer, 1) between 1 and 1000);
        exception when data_exception then
            v_is_valid := false;
        end;
    end if;
    if v_is_valid is not true then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('subscription %s is missing or invalid', ordinal),
            hint = 'Pass a JSON array such as [{"queue": "mail", "job_type": "welcome"}], or null for all jobs. An '
                'entry with a queue may also have except (job types), or max_wait with min_jobs (1 to 100000).';
    end if;
end;
$$;
