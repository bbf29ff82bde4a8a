-- The schedules of a queue that have this key ('' for none), with a description, if they conflict; otherwise no row.
-- One job at several different times is no conflict. A declared schedule counts for three minutes, as in
-- declare_schedule.
create or replace function pgbaton._schedule_conflict(at timestamptz, queue pgbaton.queue, key text)
returns table (names text[], description text)
language plpgsql stable
as $$
begin
    return query
    select array_agg(s.name), format(
        '%s in the %s queue "%s"', pgbaton._first_five(array_agg(format('"%s"', s.name) order by s.name)),
        queue.policy, queue.name
    )
    from pgbaton.schedule as s
    where s.queue_id = queue.id and coalesce(s.singleton_key, '') = key and not s.is_paused
        and (s.declared_at < at - interval '3 minutes') is not true
    having count(distinct (s.job_type, s.payload, s.tags)) > 1 or count(distinct (s.cron, s.time_zone)) < count(*);
end;
$$;
