-- Raises 22023 for jobs that would be due at or after their deadline. expires_at: that of the first.
create or replace function pgbaton._refuse_late_jobs(jobs bigint, expires_at timestamptz)
returns void
language plpgsql volatile
as $$
begin
    raise exception using
        errcode = 'invalid_parameter_value',
        message = case jobs
            when 1 then 'the job would not be due before its deadline'
            else format('%s jobs would not be due before their deadlines', jobs)
        end,
        hint = case
            when expires_at > pgbaton._now() then 'Pass an earlier time, or enqueue'
            else 'The deadline has passed, so enqueue'
        end || ' a job with a later deadline.';
end;
$$;
