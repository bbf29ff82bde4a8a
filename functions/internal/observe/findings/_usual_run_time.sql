-- The median run time of a few jobs of a lane's type that completed in the week before the given time; null if fewer
-- than three are found. Most are from hours or days earlier, so that a recent slowdown does not pass for usual.
create or replace function pgbaton._usual_run_time(lane_id integer, before timestamptz)
returns interval
language plpgsql stable
as $$
begin
    return (
        select percentile_disc(0.5) within group (order by r.run_time)
        from (
            select distinct h.lo, h.finished_at - h.claimed_at as run_time
            from pgbaton.lane as l
            cross join unnest('{7 days,1 day,6 hours,2 hours,30 minutes}'::interval[]) as p (ago)
            cross join lateral (
                select o.lo, o.finished_at, o.claimed_at
                from (
                    select n.* from pgbaton._history_of_group(
                        case when pgbaton._is_common_lane(l.id) then l.id else -l.queue_id end, before - p.ago, before
                    ) as n
                    limit 100
                ) as o
                where o.state = 'completed' and (
                    o.lane_id = l.id or (select n.job_type from pgbaton.lane as n where n.id = o.lane_id) = l.job_type
                )
                limit 5
            ) as h
            where l.id = _usual_run_time.lane_id
        ) as r
        having count(*) >= 3
    );
end;
$$;
