-- When a job first failed; null if it has not.
create or replace function pgbaton._first_failure(job_id bigint)
returns timestamptz
language plpgsql stable
as $$
begin
    return (
        select min(e.failed_at)
        from (select n.failed_at from pgbaton.job_error as n where n.job_id = _first_failure.job_id offset 0) as e
    );
end;
$$;
