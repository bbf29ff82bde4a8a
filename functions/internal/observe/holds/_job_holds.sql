-- _holds_of_jobs for one job, in order.
create or replace function pgbaton._job_holds(job_id bigint, span pgbaton.span, at timestamptz)
returns table (hold text, since timestamptz, until timestamptz)
language plpgsql volatile
as $$
begin
    return query
    select h.hold, h.since, h.until from pgbaton._holds_of_jobs(array[job_id], array[span], at) as h order by h.rank;
end;
$$;
