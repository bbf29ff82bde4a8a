-- Decides which cohort a claim may take, when it has locked its first isolated job: the one that the worker already
-- holds, or else that of the job. is_first: the claim has picked no other job.
--
-- A solo job, whose next lost lease would reach max_lost_leases, goes only to a worker without other jobs. Busy workers
-- may never be without, so the first that passes it is assigned the job, and drains. After five minutes any worker
-- takes it, so that one long job cannot keep a worker's other slots empty.
-- Returns 0 for no cohort, and -1 if the claim is to take this job and end.
create or replace function pgbaton._choose_cohort(worker_id text, job_id bigint, is_first boolean)
returns bigint
language plpgsql volatile
as $$
declare
    v_held constant bigint := pgbaton._held_cohort(worker_id);
    v_suspect pgbaton.suspect_job;
    v_takes boolean;
begin
    select j.* into v_suspect from pgbaton.suspect_job as j where j.job_id = _choose_cohort.job_id;
    if not pgbaton._reaches_max_lost_leases(job_id, (pgbaton._live_span(job_id)).queue_id, 1) then
        return coalesce(v_held, v_suspect.cohort);
    end if;
    v_takes := is_first and not pgbaton._holds_jobs(worker_id)
        or v_held is null and v_suspect.wait_until <= pgbaton._now();
    if v_takes or not pgbaton._holds_jobs(v_suspect.worker_id) then
        perform nextval('pgbaton.solo_seq');
        -- A worker has one assignment, so that _solo_limit reads one row.
        update pgbaton.suspect_job as j set worker_id = null
        where j.job_id = any (array(
            select o.job_id from pgbaton.suspect_job as o
            where o.worker_id = _choose_cohort.worker_id and o.role_name = pgbaton._actor()
            for update skip locked
        ));
        update pgbaton.suspect_job as j
        set worker_id = _choose_cohort.worker_id, role_name = pgbaton._actor(),
            wait_until = coalesce(j.wait_until, pgbaton._now() + interval '5 minutes')
        where j.job_id = _choose_cohort.job_id;
    end if;
    return case when v_takes then -1 else coalesce(v_held, 0) end;
end;
$$;
