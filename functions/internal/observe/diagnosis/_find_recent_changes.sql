-- A note for each of the three queues that were changed last, in the last two hours: in a setting, limit, schedule or
-- grant, or by a call that discards work. Pauses have their own findings, and a queue's first hour is its set-up.
-- queue: null for all. queues: those that the caller may operate. Only an unrestricted caller learns of others.
create or replace function pgbaton._find_recent_changes(queue text, queues text[], at timestamptz)
returns setof pgbaton.finding
language plpgsql stable
as $$
declare
    v_since constant timestamptz := at - interval '2 hours';
    v_is_unrestricted constant boolean := pgbaton._allowed_queues('operate') is null;
    v_first_at constant timestamptz := (select min(q.created_at) from pgbaton.queue as q);
begin
    if (cardinality(queues) > 0 and v_first_at < at - interval '1 hour') is not true then
        return;
    end if;
    return query
    with changes as (
        select c.id, c.at, c.actor, c.action, c.queue, c.reason as change, (
            select n.changed_values from pgbaton.setting_change as n where n.at = c.at and n.audit_id = c.id
        ) as changed_values
        from pgbaton.setting_changes(null, at - v_since, 20) as c
        where c.action not in ('pause_queue', 'resume_queue', 'pause_tenant', 'resume_tenant')
        union all
        select a.id, a.at, a.actor, a.action, a.queue, concat_ws(', ', k.words, a.reason), null
        from (
            (select n.* from pgbaton.audit as n where v_is_unrestricted order by n.id desc limit 200)
            union all
            select o.* from unnest(queues) as q (name)
            cross join lateral (
                select n.* from pgbaton.audit as n
                where not v_is_unrestricted and n.queue between q.name and q.name
                order by n.queue desc, n.id desc
                limit 20
            ) as o
        ) as a
        inner join (
            values
            ('drop_queue', 'queue dropped'), ('revoke_queue', 'grant revoked'), ('delete_jobs', 'jobs erased'),
            ('purge_dead_jobs', 'dead letters purged'), ('reset_running_jobs', 'running jobs reset')
        ) as k (action, words) on k.action = a.action
        where a.at > v_since
    )
    select f.*
    from (
        select distinct on (n.queue) n.* from changes as n
        where n.at - interval '1 hour'
            > coalesce((select q.created_at from pgbaton.queue as q where q.name = n.queue), v_first_at)
            and (_find_recent_changes.queue is null or n.queue = _find_recent_changes.queue)
        order by n.queue, n.id desc
    ) as c
    cross join lateral pgbaton._finding(
        'recent change', c.queue, c.at,
        format(
            '%s was changed %s ago: %s', coalesce('Queue ' || pgbaton._quoted(c.queue), 'The database'),
            pgbaton._duration_text(_find_recent_changes.at - c.at), pgbaton._change_text(c.change, c.changed_values)
        ),
        jsonb_build_object('call', c.action), format('The change was made by %s.', c.actor),
        'Check that this was intended.'
    ) as f
    order by c.id desc
    limit 3;
end;
$$;
