-- Pauses the tenants and queues that accepted outcomes ask for, for their run_in but at most an hour. Raises 22023.
create or replace function pgbaton._apply_pauses(outcomes jsonb, verdicts text[])
returns void
language plpgsql volatile
as $$
declare
    v_outcome record;
    v_pause record;
begin
    for v_outcome in
        select o.*
        from rows from (jsonb_to_recordset(outcomes) as (job_id bigint, outcome text, run_in interval, pause text))
            with ordinality as o
        where o.pause is not null and (o.pause in ('tenant', 'queue') and o.outcome = 'deferred') is not true
    loop
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('job %s has the pause %s', v_outcome.job_id, pgbaton._quoted(v_outcome.pause)),
            hint = 'Pass tenant or queue, and only with the outcome deferred.';
    end loop;
    for v_pause in
        select q.queue, p.tenant, least(p.run_in, '1 hour') as duration, p.job_id
        from (
            select
                l.queue_id, case o.pause when 'queue' then '' else nullif(l.tenant, '') end as tenant,
                max(o.run_in) as run_in, min(o.job_id) as job_id
            from rows from (jsonb_to_recordset(outcomes) as (job_id bigint, run_in interval, pause text))
                with ordinality as o
            cross join lateral (select n.lane_id from pgbaton.job as n where n.id = o.job_id offset 0) as j
            cross join lateral (select n.queue_id, n.tenant from pgbaton.lane as n where n.id = j.lane_id offset 0) as l
            where o.pause is not null and verdicts[o.ordinality] = 'ok'
            group by 1, 2
        ) as p
        cross join lateral (select n from pgbaton.queue as n where n.id = p.queue_id offset 0) as q (queue)
    loop
        if v_pause.tenant = '' or v_pause.tenant <> '' and (v_pause.queue).has_tenants then
            perform pgbaton._add_timed_pause(v_pause.queue, v_pause.tenant, v_pause.duration, v_pause.job_id);
        else
            raise warning using
                errcode = '01B03',
                message = format('no tenant was paused, because a job of queue "%s" has none', (v_pause.queue).name),
                hint = 'Only jobs enqueued after set_tenant_mode have a tenant. For others, pause the queue.';
        end if;
    end loop;
end;
$$;
