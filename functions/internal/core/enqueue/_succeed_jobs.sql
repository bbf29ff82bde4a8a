-- Lets jobs that were just added continue the work of those that freed their dedup ids, unless that is other work. Each
-- gets the children that still wait, and waits for the earlier attempts that may still run. Waits for a transaction
-- that has locked such a child's group. Raises PB003 or PB006.
create or replace function pgbaton._succeed_jobs(freed_ids bigint[], job_ids bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_has_edges constant boolean := pgbaton._has_dependencies_or_limits();
    v_row record;
    v_span pgbaton.span;
    v_heir_ids bigint[];
begin
    select array_agg(u.freed_id), array_agg(u.job_id) into freed_ids, job_ids
    from unnest(freed_ids, job_ids) as u (freed_id, job_id)
    where case
        when exists (
            select from pgbaton.span as s
            where pgbaton._covers(s.lo, s.hi, u.freed_id) and (s.state = 'cancelling') is true
            union all
            select from pgbaton.job_wait as w where v_has_edges and w.child_id = u.freed_id
            union all
            select from pgbaton.job_edge as e where v_has_edges and e.parent_id = u.freed_id
        ) then (
            select n.job_type in (o.job_type, '') and pgbaton._tenant_of(n.tags) = pgbaton._tenant_of(o.tags)
            from pgbaton.lane as o, pgbaton.lane as n
            where o.id = (select j.lane_id from pgbaton.job as j where j.id = u.freed_id)
                and n.id = (select j.lane_id from pgbaton.job as j where j.id = u.job_id)
        )
    end;
    if job_ids is null then
        return;
    end if;

    for v_row in
        select u.job_id, p.superseded_ids, case when (pgbaton._live_span(u.freed_id)).state = 'cancelling'
            then p.superseded_ids || u.freed_id else p.superseded_ids
        end as awaited_ids
        from unnest(freed_ids, job_ids) as u (freed_id, job_id)
        cross join lateral (
            select array_agg(a.id order by a.id) from pgbaton._awaited_predecessors(u.freed_id) as a
        ) as p (superseded_ids)
    loop
        continue when v_row.awaited_ids is null;
        v_span := pgbaton._live_span(v_row.job_id);
        if pgbaton._waits_for_parents(v_span.run_at) is not true then
            perform pgbaton._reschedule_spans(
                pgbaton._detach_jobs(array[v_row.job_id], array['pending', 'waiting']::pgbaton.job_state[]), 'infinity'
            );
            perform pgbaton._insert_waits(
                v_span.queue_id, array[v_row.job_id],
                array[pgbaton._make_wait(v_row.awaited_ids, 'supersede', v_span.run_at)]
            );
        -- All parents of a job share one on_failed, so it cannot wait for predecessors as well.
        elsif exists (
            select from unnest(v_row.superseded_ids) as p (id) where (pgbaton._live_span(p.id)).state <> 'cancelling'
        ) then
            raise exception using
                errcode = 'PB003',
                message = format('job %s, an earlier version of this job, may still run', v_row.superseded_ids[1]),
                hint = 'A job with after cannot supersede it. Let it finish, or call pgbaton.cancel_jobs().';
        end if;
    end loop;

    for v_row in
        select g.freed_id, g.job_id, w.wait
        from (
            select distinct e.child_id, e.ordinal / 16 as no, u.freed_id, u.job_id
            from unnest(freed_ids, job_ids) as u (freed_id, job_id)
            cross join lateral (
                select n.child_id, n.ordinal from pgbaton.job_edge as n where n.parent_id = u.freed_id offset 0
            ) as e
            order by 1, 2
            offset 0
        ) as g
        cross join lateral (
            select n from pgbaton.job_wait as n
            where n.child_id = g.child_id and n.level = 0 and n.no = g.no and n.on_failed <> 'supersede'
            for update
        ) as w (wait)
    loop
        perform pgbaton._move_edge(v_row.wait, v_row.freed_id, v_row.job_id);
        v_heir_ids := v_heir_ids || v_row.job_id;
    end loop;
    perform pgbaton._refuse_inherited_cycle(array(select distinct unnest(v_heir_ids)));
end;
$$;
