-- For job_type_stats and worker_stats: the running attempts, and those that ended since the earlier period began.
-- A period includes its end. Raises 22023.
create or replace function pgbaton._compared_attempts(
    queue_ids integer[], at timestamptz, period interval, earlier_by interval
)
returns setof pgbaton.attempt_sample
language plpgsql stable
as $$
begin
    if (period between '1 second' and '366 days' and earlier_by between '1 second' and '366 days') is not true then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('period %L or earlier_by %L is out of range', period, earlier_by),
            hint = 'Pass intervals from 1 second to 366 days.';
    end if;
    return query
    select a.*
    from (
        select lag(b.bound) over (order by b.bound) as since, b.bound as until
        from unnest(array[at - earlier_by - period, at - earlier_by, at - period, at]) as b (bound)
    ) as p
    cross join lateral pgbaton._ended_attempts(
        queue_ids, p.since + '1 microsecond', p.until + '1 microsecond', 10000
    ) as a
    where p.since < p.until
    union all
    select
        s.queue_id, l.job_type, s.worker_id, 'running', s.lo, s.hi - s.lo + 1, j.created_at,
        greatest(j.created_at, case when s.attempt <= 1 then s.run_at end), null, s.claimed_at, null
    from pgbaton.held_span as s
    cross join lateral (select o.job_type from pgbaton.lane as o where o.id = s.lane_id offset 0) as l
    cross join lateral (select o.created_at from pgbaton.job as o where o.id = s.hi offset 0) as j
    where (s.queue_id in (select unnest(queue_ids))) is true;
end;
$$;
