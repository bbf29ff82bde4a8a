-- The jobs of these queues that finished from since to just before until, with their total wait and run times. Exact
-- for a lane with up to max_rows history rows in the period, and otherwise estimated from that many. More than ten busy
-- lanes share ten times max_rows, down to 100 rows each. The tenants of a queue count as one lane.
create or replace function pgbaton._estimate_finished(
    queue_ids integer[], since timestamptz, until timestamptz, max_rows integer
)
returns table (
    queue_id integer, finished bigint, completed bigint, timed_jobs bigint, wait_seconds double precision,
    run_seconds double precision
)
language plpgsql stable
as $$
declare
    v_lane_ids constant integer[] := array(
        select l.id from pgbaton._history_groups(queue_ids) as l
        where exists (select from pgbaton._history_of_group(l.id, since, until) offset 0)
    );
    v_max_rows constant integer := greatest(100, 10 * max_rows / greatest(10, cardinality(v_lane_ids)));
begin
    return query
    select
        f.queue_id, sum(f.jobs)::bigint, (sum(f.jobs) filter (where f.state = 'completed'))::bigint,
        (sum(f.jobs) filter (where f.claimed_at is not null))::bigint,
        sum(f.jobs * greatest(date_part('epoch', f.claimed_at - greatest(j.created_at, f.run_at)), 0)),
        sum(f.jobs * date_part('epoch', f.finished_at - f.claimed_at))
    from unnest(v_lane_ids) as l (id)
    cross join lateral (
        select case when exists (
            select from pgbaton._history_of_group(l.id, since, until)
            offset v_max_rows
        ) then 1024 else 1 end as slices
        offset 0
    ) as n
    cross join lateral (
        select r.*, (r.hi - r.lo + 1) * pgbaton._slice_weight(r.turn, max(r.turn) over (), n.slices) as jobs
        from (
            select s.turn, h.*
            from pgbaton._time_slices(since, until, n.slices) as s
            cross join lateral (
                select o.lo, o.hi, o.queue_id, o.state, o.run_at, o.claimed_at, o.finished_at
                from pgbaton._history_of_group(l.id, s.starts_at, s.ends_at) as o
                offset 0
            ) as h
            limit v_max_rows
        ) as r
    ) as f
    -- The first job of a span stands for all of them.
    left join lateral (select o.created_at from pgbaton.job as o where o.id = f.lo offset 0) as j on true
    group by f.queue_id;
end;
$$;
