-- The checks of health() on how long due jobs have waited for a worker, unless their list is filling.
-- queue_ids: null for all queues.
create or replace function pgbaton._examine_backlog(at timestamptz, queue_ids integer[])
returns table (check_name text, is_warn boolean, is_bad boolean, detail text, findings pgbaton.finding[])
language plpgsql volatile
as $$
declare
    v_configured constant interval := pgbaton._longest_wait();
    v_max_wait constant interval := coalesce(v_configured, '15 minutes');
    v_grace constant interval := least(v_max_wait, '1 minute');
    v_queue_ids constant integer[] := array(
        select q.id from pgbaton.queue as q where not q.is_paused and (queue_ids is null or q.id = any (queue_ids))
    );
    v_first_at constant timestamptz := at - least(v_grace, (
        select min(s.value::interval) from pgbaton.setting as s where s.queue_id > 0 and s.name = 'longest_wait'
    ));
    v_event_floor constant bigint := pgbaton._event_floor();
    v_waits record;
    v_advice text;
    v_facts record;
    v_holds jsonb;
    v_busy_queues text[];
    v_changes record;
    v_locked record;
begin
    with heads as materialized (
        select n.* from pgbaton._waits_of_lanes(v_queue_ids, at, v_first_at) as n where n.list_until is null
    ), waits as materialized (
        select l.queue_id, l.lane_id, at - min(l.since) as wait
        from (
            select n.queue_id, n.lane_id, n.since from heads as n
            union all
            select h.queue_id, h.lane_id, pgbaton._oldest_in_lane(h.lane_id, at - v_grace)
            from (
                select n.* from heads as n
                where case when n.since < at - v_grace then
                    (select q.policy = 'fifo' from pgbaton.queue as q where q.id = n.queue_id)
                end
                order by n.since
                limit 50
            ) as h
            union all
            select n.* from pgbaton._overdue_lanes(v_queue_ids, at, at - v_grace) as n
        ) as l
        group by l.queue_id, l.lane_id
    ), queues as materialized (
        select q.id, q.wait, o.own, coalesce(o.own, v_max_wait) as max_wait
        from (select l.queue_id as id, max(l.wait) as wait from waits as l group by l.queue_id) as q
        cross join lateral (
            select case when q.wait > at - v_first_at then pgbaton._own_longest_wait(q.id) end offset 0
        ) as o (own)
    ), late as materialized (
        select l.* from waits as l
        where case when l.wait > at - v_first_at then
            l.wait > coalesce(pgbaton._own_longest_wait(l.queue_id), v_max_wait)
        end
    )
    select
        bool_or(f.is_unattended) as has_unattended, bool_or(f.is_unattended and f.is_late) as has_late_unattended,
        array_agg(format('"%s" since %s', f.name, at - f.wait) order by f.wait desc, f.name)
        filter (where f.is_unattended) as unattended_names,
        array_agg(pgbaton._backlog_finding(f.name, 'no worker', f.wait, at, is_late => false))
        filter (where f.is_unattended and not f.is_late) as unattended_findings,
        (select jsonb_object_agg(l.lane_id, l.wait) from late as l) as lane_waits,
        jsonb_object_agg(f.name, f.wait) filter (where f.is_late) as queue_waits,
        array_agg(f.name) filter (where f.is_unattended) as unattended_queues,
        max(f.wait) as longest,
        array_agg(
            format('"%s" since %s%s', f.name, at - f.wait, ' (its own is ' || f.own || ')') order by f.wait desc, f.name
        ) filter (where f.is_late) as late_names,
        array(select q.id from queues as q where q.wait > q.max_wait) as late_ids,
        array(select l.lane_id from late as l order by l.wait desc) as late_lane_ids,
        array(
            select o.lane_id
            from (select distinct on (l.queue_id) l.* from late as l order by l.queue_id, l.wait desc) as o
            order by o.wait desc, o.queue_id
            limit 3
        ) as oldest_lane_ids
    into v_waits
    from (
        select
            (select n.name from pgbaton.queue as n where n.id = q.id) as name, q.wait, q.own,
            q.wait > q.max_wait as is_late, q.id in (
                select u.id
                from pgbaton._unattended_queues(
                    array(select n.id from queues as n where n.wait > least(n.max_wait, '1 minute')), at
                ) as u (id)
            ) as is_unattended
        from queues as q
        offset 0
    ) as f;

    check_name := 'queues without workers';
    is_warn := v_waits.has_unattended is true;
    is_bad := v_waits.has_late_unattended is true;
    detail := case
        when not is_warn then format('No job has waited for %s in a queue without workers.', v_grace)
        else format(
            'Jobs are waiting in queues without workers: %s. Start a worker for each.',
            pgbaton._first_five(v_waits.unattended_names)
        )
    end;
    findings := coalesce(v_waits.unattended_findings, '{}');
    return next;

    select array_agg(q.id) as ids, string_agg(format(' In "%s", %s', q.name, c.cause), '' order by q.name) as advice
    into v_changes
    from pgbaton.queue as q
    cross join lateral pgbaton._why_queue_changes(q) as c (cause)
    where q.id = any (v_waits.late_ids) and c.cause is not null;
    if v_changes.ids is not null then
        v_waits.late_lane_ids := array(
            select u.id from unnest(v_waits.late_lane_ids) as u (id)
            where (select l.queue_id from pgbaton.lane as l where l.id = u.id) <> all (v_changes.ids)
        );
    end if;
    -- A lock may hold only the first job of a lane, so the advice on its workers is given too.
    select (select q.name from pgbaton.queue as q where q.id = s.queue_id) as queue, c.cause into v_locked
    from unnest(v_waits.late_lane_ids[:20]) as u (id)
    cross join lateral pgbaton._tenant_lane_head(u.id, v_event_floor) as h
    cross join lateral (
        select n.lo, n.queue_id from pgbaton.claimable_span as n where n.lane_id = u.id and n.position = h.head offset 0
    ) as s
    cross join lateral pgbaton._why_locked(s.lo) as c (cause)
    where c.cause is not null
    limit 1;
    with held as materialized (select b.* from pgbaton._holds_of_waiting_lanes(v_waits.late_lane_ids, at) as b)
    select
        string_agg(format('In %s, %s', pgbaton._first_five(h.subjects), k.advice), ' ' order by h.hold),
        min(h.queues) filter (where h.hold = 'busy workers'),
        (
            -- Of each queue and hold, the lane that has waited longest.
            select jsonb_agg(o) from (
                select distinct on (b.queue, b.hold) b.*, (v_waits.lane_waits ->> b.lane_id::text)::interval as wait
                from held as b
                where b.hold is not null
                order by b.queue, b.hold, wait desc, b.lane_id = any (v_waits.oldest_lane_ids) desc
            ) as o
        )
    into v_advice, v_busy_queues, v_holds
    from (
        select b.hold, array_agg(distinct b.subject) as subjects, array_agg(distinct b.queue) as queues
        from held as b
        group by b.hold
    ) as h
    inner join pgbaton._hold_kinds() as k on k.hold = h.hold and k.advice is not null;
    v_facts := pgbaton._examine_oldest_jobs(v_waits.oldest_lane_ids, v_busy_queues, queue_ids, at);
    findings := array(
        select pgbaton._backlog_finding(
            q.key,
            case
                when h.hold = 'other jobs' and q.key = any (v_waits.unattended_queues) then 'no worker' else h.hold
            end,
            coalesce(h.wait, q.value::interval), at, true, h.job_type, h.tenant, h.worker_id,
            case
                when h.lane_id is null or h.lane_id = any (v_waits.oldest_lane_ids) then v_facts.by_queue -> q.key
                -- The queue's oldest job has another hold, so only the facts about the workers apply.
                else (v_facts.by_queue -> q.key) - '{job_id,key,jobs_ahead}'::text[] || coalesce((
                    select jsonb_build_object('job_id', s.lo)
                    from pgbaton._tenant_lane_head(h.lane_id, v_event_floor) as f
                    cross join lateral (
                        select n.lo from pgbaton.claimable_span as n
                        where n.lane_id = h.lane_id and n.position = f.head
                        limit 1
                    ) as s
                ), '{}')
            end,
            case when q.key = v_locked.queue then v_locked.cause end
        )
        from jsonb_each_text(v_waits.queue_waits) as q
        left join jsonb_to_recordset(v_holds) as h (
            queue text, hold text, lane_id integer, job_type text, tenant text, worker_id text, wait interval
        ) on h.queue = q.key
        order by coalesce(h.wait, q.value::interval) desc, q.key, h.hold
    );
    if v_configured is null then
        findings := findings || pgbaton._finding(
            'setting', null, null, 'The setting longest_wait is not a positive interval',
            advice => 'Correct it, with a unit for each number. Until then, 15 minutes are used.'
        );
    end if;
    check_name := 'waiting jobs';
    is_warn := v_configured is null or v_waits.late_names is not null;
    is_bad := false;
    detail := case when v_configured is null then format(
        'pgbaton.longest_wait is %s, which is not a positive interval with units; using 15 minutes. ',
        pgbaton._quoted(current_setting('pgbaton.longest_wait'))
    ) else '' end || case
        when v_waits.longest is null then 'No job is waiting for a worker.'
        when v_waits.late_names is null then format('The oldest claimable job has waited %s.', v_waits.longest)
        else format(
            'Jobs have waited longer than %s (pgbaton.longest_wait): %s.%s',
            v_max_wait, pgbaton._first_five(v_waits.late_names),
            concat(
                v_changes.advice, ' In "' || v_locked.queue || '", ' || v_locked.cause, ' ' || v_facts.facts,
                ' ' || v_advice
            )
        )
    end;
    return next;
end;
$$;
