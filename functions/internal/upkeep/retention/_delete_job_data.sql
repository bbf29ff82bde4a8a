-- Deletes the payloads, reports, errors and dependencies of jobs that no longer have a span or a history row.
-- Of their answers it deletes only the forgotten ones.
create or replace function pgbaton._delete_job_data(job_ids bigint[])
returns void
language plpgsql volatile
as $$
begin
    delete from pgbaton.job_report as r where r.job_id = any (job_ids);
    delete from pgbaton.job_error as e where e.job_id = any (job_ids);
    delete from pgbaton.job_correction as c where c.job_id = any (job_ids);
    delete from pgbaton.answer as a where a.job_id = any (job_ids) and a.values_hash is null and a.row_id is null;
    delete from pgbaton.lost_attempt as a where a.job_id = any (job_ids);
    with edges as (delete from pgbaton.job_edge as e where e.child_id = any (job_ids) returning e.child_id)
    delete from pgbaton.job_wait as w where w.child_id = any (array(select e.child_id from edges as e));
    delete from pgbaton.job as j where j.id = any (job_ids);
end;
$$;
