-- The finding for the tenant with the most failed jobs among 200 of a queue's failed attempts of the last hour, if at
-- least three have failed and none has completed for _longest_wait; otherwise null.
create or replace function pgbaton._failing_tenant(
    queue_id integer, queue text, attempts pgbaton.attempt_sample[], at timestamptz
)
returns pgbaton.finding
language plpgsql stable
as $$
declare
    v_found record;
    v_since timestamptz;
begin
    select
        l.tenant, array_agg(distinct l.id) as lane_ids, array_agg(a.ended_at) as times, max(a.ended_at) as last_at,
        (array_agg(a.job_id order by a.ended_at desc))[1] as job_id
    into v_found
    from (
        select n.job_id, n.ended_at from unnest(attempts) as n
        where n.queue_id = _failing_tenant.queue_id and n.outcome = 'failed' and n.ended_at > at - interval '1 hour'
            and (select q.has_tenants from pgbaton.queue as q where q.id = _failing_tenant.queue_id)
        order by hashint8(n.job_id)
        limit 200
    ) as a
    cross join lateral (select n.lane_id from pgbaton.job as n where n.id = a.job_id offset 0) as j
    cross join lateral (select n.id, n.tenant from pgbaton.lane as n where n.id = j.lane_id offset 0) as l
    where l.tenant <> ''
    group by l.tenant
    having count(distinct a.job_id) >= 3
    order by count(distinct a.job_id) desc, l.tenant
    limit 1;
    if not found then
        return null;
    end if;
    select min(t.failed_at) into v_since from unnest(v_found.times) as t (failed_at)
    where t.failed_at > all (
        select h.finished_at from unnest(v_found.lane_ids[:20]) as l (id)
        cross join lateral (
            select n.finished_at, n.state from pgbaton.job_history as n
            where n.lane_id = l.id
            order by n.lane_id desc, n.finished_at desc
            limit 10
        ) as h
        where h.state = 'completed'
    );
    return case when v_since < pgbaton._long_ago(at) then pgbaton._finding(
        'tenant failures', queue, v_since,
        format(
            'Every attempt of tenant %s in %s has failed for %s', pgbaton._quoted(v_found.tenant),
            pgbaton._subject_text(queue), pgbaton._duration_text(at - v_since)
        ),
        jsonb_build_object('tenant', v_found.tenant), advice => 'Fix the cause, or pause the tenant to save attempts.',
        action => 'find_jobs', error => pgbaton._failure_message(v_found.job_id, v_found.last_at),
        arguments => pgbaton._job_search(
            jsonb_build_object('queue', queue, 'tags', array['tenant:' || v_found.tenant], 'states', array['retry'])
        )
    ) end;
end;
$$;
