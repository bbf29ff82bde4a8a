-- Raises PB003 if a job waits for one of these. Call it also after erasing them: the delete waits for producers that
-- hold the locks of _require_parents, and only then are their children visible.
create or replace function pgbaton._refuse_awaited(job_ids bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_parent_id constant bigint := (pgbaton._awaited_jobs(job_ids))[1];
begin
    if v_parent_id is not null then
        raise exception using
            errcode = 'PB003',
            message = format('another job waits for job %s', v_parent_id),
            hint = format('Nothing was deleted. pgbaton.job_dependencies(%s) lists the waiting jobs.', v_parent_id);
    end if;
end;
$$;
