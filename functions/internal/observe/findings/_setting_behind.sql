-- The setting that bears on a finding: its latest change or, for a limit without one, its value. Null results if there
-- is none, or the caller may not see it.
create or replace function pgbaton._setting_behind(
    finding pgbaton.finding, at timestamptz, out changed_at timestamptz, out change text, out value text
)
language plpgsql stable
as $$
declare
    v_is_rate constant boolean := finding.subject ->> 'hold' like '% rate';
begin
    select c.at, c.sentence into changed_at, change
    from (
        values
        ('limit', case when finding.subject ? 'tenant' then 'set_tenant_limits' else 'set_queue_limits' end, null),
        ('paused queue', 'pause_queue', null), ('lost leases', 'update_queue', 'lease'),
        ('dead letters', 'update_queue', 'max_attempts'), ('retries', 'update_queue', 'retry_delay')
    ) as s (kind, action, setting)
    cross join lateral pgbaton._latest_change(finding.queue, _setting_behind.at, array[s.action], s.setting) as c
    where s.kind = finding.kind;
    if finding.kind = 'limit' and change is null and pgbaton._may_see_changes(finding.queue) then
        select 'The limit is ' || l.size || coalesce(' in ' || pgbaton._duration_text(l.refill), ' at once') || '.'
        into value
        from pgbaton.queue as q
        cross join lateral (
            select n.size, n.refill from pgbaton.queue_limit as n
            where n.queue_id = q.id and not finding.subject ? 'tenant'
                and n.kind = case when v_is_rate then 'rate'::pgbaton.limit_kind else 'running' end
            union all
            select
                case when v_is_rate then t.rate_count else t.max_running end,
                case when v_is_rate then t.rate_interval end
            from pgbaton._tenant_limit(q.id, finding.subject ->> 'tenant') as t
            where finding.subject ? 'tenant'
        ) as l
        where q.name = finding.queue;
    end if;
end;
$$;
