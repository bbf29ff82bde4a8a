-- How many attempts of a job were taken from their workers.
create or replace function pgbaton._lost_leases(job_id bigint)
returns integer
language plpgsql stable
as $$
begin
    return (select count(*) from pgbaton.lost_attempt as a where a.job_id = _lost_leases.job_id);
end;
$$;
