-- A finding for each queue on which a call, usually an enqueue, has waited for ten seconds for an open transaction.
-- Queues share their locks, so a wait may point to several.
create or replace function pgbaton._find_lock_waits(at timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql volatile
as $$
begin
    return query
    with waits as materialized (select w.* from pgbaton._lock_waits() as w)
    select z.*
    from (
        select distinct on (q.name) q.name, w.blocker, w.since
        from waits as w
        cross join lateral (
            select n.id, n.name from pgbaton.queue as n where (hashtext(n.name) & 255)::oid = any (w.stripes) offset 0
        ) as q
        where w.since < at - interval '10 seconds' and w.blocker not in (select n.pid from waits as n)
            and (queue_ids is null or q.id = any (queue_ids))
        order by q.name, w.since
    ) as b
    cross join lateral pgbaton._why_waited_for(array[b.blocker]) as f (waiters)
    cross join lateral pgbaton._finding(
        'open transaction', b.name, b.since,
        format(
            'An open transaction (%s) has held up calls on %s for %s', pgbaton._name_process(b.blocker),
            pgbaton._subject_text(b.name), pgbaton._duration_text(at - b.since)
        ),
        jsonb_build_object('pid', nullif(b.blocker, 0), 'incident', 'session ' || b.blocker), f.waiters,
        'Commit it or roll it back. If it was abandoned, end its session, which discards its changes.',
        case when b.blocker <> 0 then 'pg_terminate_backend' end, jsonb_build_object('pid', b.blocker),
        is_alert => b.since < pgbaton._long_ago(at)
    ) as z
    order by b.since;
end;
$$;
