-- The groups of schedules that share a key in a queue that leaves out a key's further jobs, each with a description.
-- One job at several different times is no conflict. A declared schedule counts for three minutes, as in
-- declare_schedule. queue_ids: null for all queues.
create or replace function pgbaton._schedule_conflicts(at timestamptz, queue_ids integer[])
returns table (names text[], description text)
language plpgsql stable
as $$
begin
    return query
    select g.names, format('%s in the %s queue "%s"', pgbaton._first_five(g.quoted), q.policy, q.name)
    from pgbaton.queue as q
    cross join lateral (
        select array_agg(s.name) as names, array_agg(format('"%s"', s.name) order by s.name) as quoted
        from pgbaton.schedule as s
        where s.queue_id = q.id and not s.is_paused and (s.declared_at < at - interval '3 minutes') is not true
        group by coalesce(s.singleton_key, '')
        having count(distinct (s.job_type, s.payload, s.tags)) > 1 or count(distinct (s.cron, s.time_zone)) < count(*)
    ) as g
    where q.policy in ('short', 'stately', 'exclusive') and (queue_ids is null or q.id = any (queue_ids))
    order by q.name, g.quoted;
end;
$$;
