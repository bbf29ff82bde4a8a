-- For a job that was added last in its key, and replaces a job of another key: the wait for a list goes on. Raises
-- PB006 if it is behind one of the children that it has taken over.
create or replace function pgbaton._finish_key_change(queue pgbaton.queue, replaced pgbaton.span, job_id bigint)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
begin
    update only pgbaton.span as s
    set changed_at = (
        select pgbaton._inherited_list_start(replaced, j.created_at, j.waits_since, v_now)
        from pgbaton.job as j where j.id = replaced.lo
    )
    where s.lo = job_id;
    if queue.policy = 'fifo' and pgbaton._has_dependencies_or_limits() then
        if job_id in (select pgbaton._all_blockers_of(array[job_id])) then
            raise exception using
                errcode = 'PB006',
                message = format('the replacement of job %s would queue behind a job that depends on it', replaced.lo),
                hint = 'That is a dependency cycle. Keep the singleton_key of the job, or cancel its dependents first.';
        end if;
    end if;
end;
$$;
