-- How many jobs a worker may claim if it was assigned a solo job: 0 while it drains or runs that job, and 1 once it has
-- drained. Null for any other worker.
create or replace function pgbaton._solo_limit(worker_id text)
returns integer
language plpgsql volatile
as $$
declare
    v_suspect pgbaton.suspect_job;
    v_span pgbaton.span;
begin
    for v_suspect in
        select j.* from pgbaton.suspect_job as j
        where j.worker_id = _solo_limit.worker_id and j.role_name = pgbaton._actor()
    loop
        v_span := pgbaton._live_span(v_suspect.job_id);
        if v_span.worker_id = worker_id and v_span.state = 'active' and v_span.lease_until >= pgbaton._now() then
            return 0;
        elsif v_span.state = 'unknown_retry' and v_span.ready and v_suspect.wait_until > pgbaton._now() then
            return case when pgbaton._holds_jobs(worker_id) then 0 else 1 end;
        end if;
    end loop;
    return null;
end;
$$;
