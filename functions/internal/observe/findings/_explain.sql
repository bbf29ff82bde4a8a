-- These findings in the order of their rank, each with its likely cause and the advice that follows from it.
-- An explanation names a finding by its number. It has no say in kind and is_alert, and can only raise the severity, by
-- is_urgent. A finding that is no alert is left out if another kind covers it, or an alert says the same of its job.
-- For one verdict, every alert is critical, and nothing is without one. The cause of an alarm may be no alert itself,
-- and lie in another queue.
create or replace function pgbaton._explain(
    findings pgbaton.finding[], queue_ids integer[], attempts pgbaton.attempt_sample[], at timestamptz
)
returns setof pgbaton.finding
language plpgsql volatile
as $$
declare
    v_has_alarm constant boolean := exists (select from unnest(findings) as f where f.is_alert);
    v_number integer;
begin
    -- Advice costs a look at all workers, so ten waits get it: the first ones of each kind. Backlogs cost most and
    -- seldom differ, so only two of those do.
    for v_number in
        select w.number
        from (
            select
                f.ordinality as number, f.kind, k.rank,
                row_number() over (partition by f.kind order by not f.is_alert, f.since desc, f.queue) as place
            from unnest(findings) with ordinality as f
            inner join pgbaton._finding_kinds() as k on k.kind = f.kind
            where f.subject ?& '{hold,job_id}'
        ) as w
        where w.kind <> 'backlog' or w.place <= 2
        order by w.place, w.rank
        limit 10
    loop
        findings[v_number] := pgbaton._advise_on_wait(findings[v_number], at);
    end loop;
    return query
    with explanations as materialized (
        select e.* from pgbaton._explain_waits(findings, queue_ids, attempts, at) as e
        where exists (select from unnest(findings) as f where f.kind in ('no worker', 'backlog', 'limit', 'long job'))
        union all
        select e.* from pgbaton._explain_failures(findings, attempts, at) as e
    )
    select
        f.kind, r.severity, f.is_alert, f.queue,
        f.subject || jsonb_strip_nulls(jsonb_build_object('incident', e.incident)), coalesce(f.since, s.changed_at),
        f.headline, nullif(concat_ws(' ', s.change, coalesce(e.cause, f.cause), s.value), ''),
        coalesce(e.error, f.error),
        nullif(concat_ws(' ', case when e.cause is not null then f.cause end, f.detail), ''),
        coalesce(e.advice, f.advice), coalesce(e.action, f.action), r.arguments
    from unnest(findings) with ordinality as f
    left join pgbaton._finding_kinds() as k on k.kind = f.kind
    left join explanations as e on e.number = f.ordinality
    cross join lateral pgbaton._setting_behind(findings[f.ordinality], at) as s
    cross join lateral (
        select case when e.is_urgent then 'critical' else coalesce(f.severity, k.severity) end
    ) as u (urgency)
    cross join lateral (
        select
            case
                when f.is_alert then 'critical'
                when u.urgency = 'critical' and not v_has_alarm then 'warning'
                else u.urgency
            end,
            case when e.action is null then f.arguments else e.arguments end
    ) as r (severity, arguments)
    where f.is_alert or not exists (
        select from unnest(findings) as o
        where (o.queue = f.queue) is not false and (
            o.kind = any (k.covered_by)
            or o.is_alert and o.kind = f.kind and o.subject -> 'job_id' = f.subject -> 'job_id'
        )
    )
    order by
        array_position('{critical,warning,info}', r.severity), u.urgency <> 'critical', k.rank, not f.is_alert,
        coalesce(e.cause, f.cause, s.change, s.value) is null, coalesce(f.since, s.changed_at) desc, f.queue;
end;
$$;
