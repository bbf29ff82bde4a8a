-- Raises PB006 if _enable_key_order has put a job behind a job of its key that depends on it, directly or indirectly.
create or replace function pgbaton._refuse_cyclic_order(queue pgbaton.queue)
returns void
language plpgsql volatile
as $$
declare
    v_job_id bigint;
begin
    -- Every cycle has a job that waits for a higher id. Those are rare, so only they start a search.
    select later.id into v_job_id
    from (
        select distinct b.blocker_id as id
        from pgbaton._all_blockers_of(array(
            select s.lo from only pgbaton.span as s
            where s.queue_id = queue.id and s.singleton_key is not null and pgbaton._waits_for_parents(s.run_at)
        )) as u (id)
        cross join lateral pgbaton._blockers_of(u.id) as b
        where b.blocker_id > u.id
        offset 0
    ) as later
    where later.id in (select pgbaton._all_blockers_of(array[later.id]))
    limit 1;
    if found then
        raise exception using
            errcode = 'PB006',
            message = format('with queue "%s" in order, job %s would be in a dependency cycle', queue.name, v_job_id),
            hint = 'Let that job finish first, or call pgbaton.stop_waiting() for the jobs that depend on it.';
    end if;
end;
$$;
