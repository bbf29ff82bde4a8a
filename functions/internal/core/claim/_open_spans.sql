-- Opens a cursor over the claimable spans of these lanes, from their heads up to until, by position. Each fetch locks
-- one span, so that a claim locks no more than it needs. It skips locked spans, and those of other cohorts.
-- are_plain: the lane belongs to a standard queue. marks: 0 if a plain span has no key, run_at or earlier claim.
--
-- Several lanes are read without locks, and sorted: all spans of the lane pivot_id, and at most depth of each other.
-- The span at that depth has is_edge: what follows it is unknown, so the caller must stop there. It is returned even
-- if it is skipped, with a null lo.
create or replace function pgbaton._open_spans(
    lane_ids integer[], are_plain boolean[], heads bigint[], until bigint, pivot_id integer, depth bigint,
    cohort bigint
)
returns refcursor
language plpgsql volatile
as $$
declare
    v_spans refcursor;
begin
    if cardinality(lane_ids) > 1 then
        open v_spans no scroll for
        select s.lo, s.hi, c.position, s.state, s.queue_id, c.lane_id, s.held_key, c.is_plain, s.marks, c.is_edge
        from (
            select l.lane_id, l.is_plain, f.*
            from unnest(lane_ids, are_plain, heads) as l (lane_id, is_plain, head)
            cross join lateral (
                select r.*, row_number() over (rows unbounded preceding) = depth and l.lane_id <> pivot_id as is_edge
                from (
                    (
                        select n.ctid as address, n.position from pgbaton.ready_span as n
                        where l.is_plain and n.lane_id = l.lane_id and n.position between l.head and until
                        order by n.lane_id, n.position
                        limit case when l.lane_id <> pivot_id then depth end
                    )
                    union all
                    (
                        select n.ctid, n.position from only pgbaton.span as n
                        where not l.is_plain and n.lane_id = l.lane_id and n.ready
                            and n.position between l.head and until
                        order by n.lane_id, n.position
                        limit case when l.lane_id <> pivot_id then depth end
                    )
                ) as r
            ) as f
            order by f.position
            offset 0
        ) as c
        -- The row may have changed since it was read. "is true" keeps the planner from using an index to check that.
        left join lateral (
            select p.* from (
                select
                    n.lo, n.hi, n.state, n.queue_id, n.held_key,
                    num_nonnulls(n.singleton_key, n.claimed_at, n.run_at) as marks
                from pgbaton.ready_span as n
                where c.is_plain and n.ctid = c.address and pgbaton._fits_cohort(n.state, n.lo, cohort)
                    and (n.lane_id = c.lane_id and n.position = c.position) is true
                for update skip locked
            ) as p
            union all
            select k.* from (
                select n.lo, n.hi, n.state, n.queue_id, n.held_key, 0 from only pgbaton.span as n
                where not c.is_plain and n.ctid = c.address and pgbaton._fits_cohort(n.state, n.lo, cohort)
                    and (n.ready and n.lane_id = c.lane_id and n.position = c.position) is true
                for update skip locked
            ) as k
        ) as s on true
        where s.lo is not null or c.is_edge;
    elsif are_plain[1] then
        open v_spans no scroll for
        select
            s.lo, s.hi, s.position, s.state, s.queue_id, s.lane_id, s.held_key, true as is_plain,
            num_nonnulls(s.singleton_key, s.claimed_at, s.run_at) as marks, false as is_edge
        from pgbaton.ready_span as s
        where s.lane_id = lane_ids[1] and s.position between heads[1] and until
            and pgbaton._fits_cohort(s.state, s.lo, cohort)
        order by s.lane_id, s.position
        for update skip locked;
    else
        open v_spans no scroll for
        select
            s.lo, s.hi, s.position, s.state, s.queue_id, s.lane_id, s.held_key, false as is_plain,
            0 as marks, false as is_edge
        from only pgbaton.span as s
        where s.lane_id = lane_ids[1] and s.ready and s.position between heads[1] and until
            and pgbaton._fits_cohort(s.state, s.lo, cohort)
        order by s.lane_id, s.position
        for update skip locked;
    end if;
    return v_spans;
end;
$$;
