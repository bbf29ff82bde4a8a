-- Findings on the readings of the server that have passed a threshold: what holds back vacuum, dead rows, the
-- notification queue, and how many transaction ids and sequence values remain. Beyond the second one, it is an alert.
create or replace function pgbaton._find_server_limits(at timestamptz)
returns setof pgbaton.finding
language plpgsql stable
as $$
begin
    return query
    select f.*
    from (
        -- A headline takes the name of what was read, and the reading.
        values
        ('oldest snapshot', 5, 60, 'A transaction of %s has held back vacuum for %s minutes',
            'Dead rows accumulate until it ends. If it was abandoned, end its session, which discards its changes.'),
        ('prepared transactions', 5, 60, 'Transaction %L was prepared %s minutes ago',
            'It keeps its locks and all dead rows until "commit prepared %1$L" or "rollback prepared %1$L" ends it.'),
        ('standbys', 1e6, 1e8, 'Standby %s holds back vacuum for the last %s transactions',
            'End the oldest query on the standby, or turn hot_standby_feedback off.'),
        ('replication slots', 1e6, 1e8, 'Slot %s holds back vacuum for the last %s transactions',
            'If it is no longer in use, drop it with pg_drop_replication_slot(%L).'),
        ('dead rows', 1e6, 1e7, 'The tables of live jobs have about %2$s dead rows',
            'Autovacuum removes them unless a transaction, standby or slot holds it back.'),
        ('notify queue', 10, 50, 'The server''s notification queue is %2$s%% full',
            'It fills up while a listening session is in a long transaction. End that transaction.'),
        ('transaction ids', 1e9, 1.7e9, 'The oldest transaction or multixact id that is not frozen has an age of %2$s',
            'At two billion the server refuses writes. Autovacuum freezes ids unless something holds it back, and '
            '"vacuum freeze" does it immediately.'),
        ('id headroom', 50, 90, 'The sequence %s has used %s%% of its values',
            'When it is exhausted, calls that use it fail with 2200H. Once its low values are no longer in use, '
            'reset it with "alter sequence pgbaton.%s restart".')
    ) as c (kind, warns_above, alerts_above, headline, advice)
    inner join pgbaton._server_readings(at) as r on r.kind = c.kind and r.reading > c.warns_above
    cross join lateral pgbaton._finding(
        c.kind, null, null, format(c.headline, r.name, pgbaton._count_text(round(r.reading)::bigint)),
        jsonb_build_object('pid', nullif(r.pid, 0)),
        case when r.pid is not null then pgbaton._why_waited_for(array[r.pid]) end, format(c.advice, r.name),
        case when r.pid <> 0 then 'pg_terminate_backend' end, jsonb_build_object('pid', r.pid),
        is_alert => r.reading > c.alerts_above
    ) as f;
end;
$$;
