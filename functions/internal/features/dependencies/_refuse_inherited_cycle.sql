-- Raises PB006 if a new job waits, by its parents or in its key, for a child that it got with a freed dedup id.
create or replace function pgbaton._refuse_inherited_cycle(job_ids bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_job_id bigint;
begin
    for v_job_id in
        select i.id from unnest(job_ids) as i (id)
        where exists (select from pgbaton.job_edge as e where e.parent_id = i.id and e.child_id + 0 < i.id offset 0)
    loop
        if v_job_id in (select pgbaton._all_blockers_of(array[v_job_id])) then
            raise exception using
                errcode = 'PB006',
                message = 'the new job would wait behind a child of the earlier job with its dedup_id',
                hint = 'Cancel the children that pgbaton.blocked_jobs() lists, then enqueue them all again.';
        end if;
    end loop;
end;
$$;
