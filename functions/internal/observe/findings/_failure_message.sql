-- The start of the error with which a job failed at that time.
create or replace function pgbaton._failure_message(job_id bigint, failed_at timestamptz)
returns text
language plpgsql stable
as $$
begin
    return (
        select left(e.message, 1000) from pgbaton.job_error as e
        where e.job_id = _failure_message.job_id and (e.failed_at = _failure_message.failed_at) is true
        limit 1
    );
end;
$$;
