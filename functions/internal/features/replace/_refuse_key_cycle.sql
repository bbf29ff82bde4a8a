-- Raises PB006 if a replacement that was added at the end of another FIFO key now waits for one of its own descendants.
create or replace function pgbaton._refuse_key_cycle(job_id bigint, replaced_id bigint)
returns void
language plpgsql volatile
as $$
begin
    if pgbaton._has_dependencies_or_limits()
        and job_id in (select pgbaton._all_blockers_of(array[job_id]))
    then
        raise exception using
            errcode = 'PB006',
            message = format('the replacement of job %s would queue behind a job that depends on it', replaced_id),
            hint = 'That is a dependency cycle. Keep the singleton_key of the job, or cancel its dependents first.';
    end if;
end;
$$;
