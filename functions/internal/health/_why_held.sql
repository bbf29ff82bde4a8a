-- For why_not_running: explains the timed pause or the limit of a tenant that delays a claimable job; otherwise null.
create or replace function pgbaton._why_held(job_id bigint, queue pgbaton.queue, lane_id integer)
returns text
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
begin
    return coalesce((
        select format(
            'Job %s is claimable, but a worker paused queue "%s" until %s. Call pgbaton.resume_queue(%L) to end that.',
            job_id, queue.name, p.ends_at, queue.name
        )
        from pgbaton._paused_until(queue.id, '', v_now) as p
    ), (
        select format('Job %s is claimable, but its tenant "%s" ', job_id, l.tenant) || case c.held_by
            when 'pause' then format('is paused until %s.', c.next_at)
            when 'max_running' then format('has reached its concurrency limit of %s.', m.max_running)
            when 'rate' then format(
                'has reached its rate limit of %s per %s. Its next job can start at %s.',
                m.rate_count, m.rate_interval, c.next_at
            )
        end || case c.held_by
            when 'pause' then format(' Call pgbaton.resume_tenant(%L, %L) to end that.', queue.name, l.tenant)
            else format(' Call pgbaton.set_tenant_limits(%L, %L, …) to change the limit.', queue.name, l.tenant)
        end
        from pgbaton.lane as l
        cross join lateral pgbaton._tenant_capacity(l.queue_id, l.tenant, v_now) as c
        left join lateral pgbaton._tenant_limit(l.queue_id, l.tenant) as m on true
        where l.id = lane_id and l.tenant <> ''
    ));
end;
$$;
