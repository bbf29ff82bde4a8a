-- The findings of the rules that measure harm, and so the only ones that can be an alert; each has its severity and
-- is_alert. It ends with the rows of health(), as the kind "check". queue_ids: null for all queues. attempts: their
-- _recent_attempts.
create or replace function pgbaton._measure_harm(at timestamptz, queue_ids integer[], attempts pgbaton.attempt_sample[])
returns setof pgbaton.finding
language plpgsql volatile
as $$
begin
    return query
    with checks as materialized (select c.* from pgbaton._health_checks(at, queue_ids) as c),
    kinds as materialized (select k.* from pgbaton._health_finding_kinds() as k)
    select
        f.kind, coalesce(f.severity, (select k.severity from kinds as k where k.kind = f.kind)),
        coalesce(f.is_alert, (select k.is_alert from kinds as k where k.kind = f.kind)), f.queue, f.subject, f.since,
        f.headline, f.cause, f.error, f.detail, f.advice, f.action, f.arguments
    from (
        select f.* from checks as c
        left join kinds as k on k.kind = c.check_name
        cross join lateral unnest(coalesce(c.findings, array[pgbaton._finding(
            c.check_name, null, null, coalesce(k.headline, c.check_name), detail => c.detail, action => k.action,
            severity => case c.status when 'bad' then 'critical' else 'warning' end, is_alert => c.status = 'bad'
        )])) as f
        where c.status <> 'ok'
        union all
        select * from pgbaton._find_long_waits(at, queue_ids)
        union all
        select * from pgbaton._find_failures(attempts, at)
        union all
        select * from pgbaton._find_crashing_jobs(at, queue_ids)
        union all
        select * from pgbaton._find_running_blockers(at, queue_ids)
        union all
        select * from pgbaton._find_read_only()
        union all
        select f.* from checks as c
        cross join lateral pgbaton._finding(
            'check', null, null, c.check_name, detail => c.detail, severity => c.status, is_alert => false
        ) as f
    ) as f;
end;
$$;
