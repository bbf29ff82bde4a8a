-- The rows of health() for the findings of _measure_harm. A check is bad if one of its findings is an alert, and
-- otherwise warns if it has any. Each kind that can alert belongs to a check.
create or replace function pgbaton._checks_of(findings pgbaton.finding[])
returns setof pgbaton.health_check
language plpgsql stable
as $$
begin
    return query
    select
        c.name, case when bool_or(f.is_alert) then 'bad' when count(f.kind) > 0 then 'warn' else 'ok' end,
        coalesce(
            array_to_string(
                (array_agg(
                    concat_ws(' ', f.headline || '.', f.cause, f.detail, f.advice)
                    order by f.is_alert desc, f.ordinality
                ) filter (where f.kind is not null))[:5],
                ' '
            ) || case when count(f.kind) > 5 then format(' findings() lists %s more.', count(f.kind) - 5) else '' end,
            'Nothing was found.'
        )
    from (
        -- kinds: null for the kind of the same name. alerts: further kinds, which count only as alerts.
        select
            n.name, coalesce(n.kinds::text[], array[n.name]) as kinds, n.alerts::text[], row_number() over () as place
        from (
            values
            ('oldest snapshot', null, null), ('prepared transactions', null, null), ('standbys', null, null),
            ('replication slots', null, null), ('dead rows', null, null), ('notify queue', null, null),
            ('transaction ids', null, null), ('id headroom', null, null), ('stale workers', '{silent worker}', null),
            ('ended leases', null, null), ('maintenance', null, null), ('clock', null, null), ('sequences', null, null),
            ('broken keys', null, null),
            ('failed jobs', '{dead letters,old dead letters}',
                '{blocked keys,failures,lost leases,expired after failing}'),
            ('blocked jobs', null, '{long job}'),
            ('paused jobs', '{paused queue,paused key}', null),
            ('queues without workers', '{no worker}', null),
            ('waiting jobs', '{backlog,limit,setting}', '{no worker,open transaction}'),
            ('overdue schedules', '{schedule}', null),
            ('snoozed jobs', '{snoozes}', null),
            ('privileges', null, null), ('read-only', null, null)
        ) as n (name, kinds, alerts)
    ) as c
    left join unnest(findings) with ordinality as f on f.kind = any (c.kinds) or f.is_alert and f.kind = any (c.alerts)
    group by c.name, c.place
    order by c.place;
end;
$$;
