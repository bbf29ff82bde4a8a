-- The newest version of each permit of a limit, by number, with used computed for the given time. A concurrency permit
-- is in use while its claim still holds at least ordinal jobs. It is never returned explicitly, so no way of ending a
-- lease can leak one. Must stay inlinable.
create or replace function pgbaton._permits(of_limit pgbaton.queue_limit, at timestamptz)
returns setof pgbaton.permit
language sql stable
as $$
    select
        of_limit.queue_id, of_limit.kind, h.no, h.version, h.units,
        case
            when of_limit.kind = 'running' then (coalesce(h.ordinal <= (
                max(h.no_and_jobs) over (rows unbounded preceding) & 4294967295
            ), false))::integer
            -- A free_at more than one interval ahead means that the clock was set back, and counts as free.
            when h.free_at > _permits.at and h.free_at <= pgbaton._add_interval(_permits.at, of_limit.refill)
                then h.used
            else 0
        end,
        h.ordinal, h.lease_token, h.free_at
    from (
        -- Neighbours mostly belong to one claim, whose jobs are counted at the first. The permit's number in the high
        -- bits makes max carry the latest count forward.
        select n.no, v.*, case
            when of_limit.kind = 'running' and v.lease_token is distinct from lag(v.lease_token) over () then (
                select (n.no::bigint << 32) + coalesce(sum((s.hi - s.lo + 1)::integer), 0) from pgbaton.held_span as s
                where s.lease_token = v.lease_token and s.queue_id = of_limit.queue_id
            )
        end as no_and_jobs
        from (select generate_series(1, of_limit.last_no) as no) as n  -- in from, it would compute all numbers first
        cross join lateral (
            select p.version, p.units, p.used, p.ordinal, p.lease_token, p.free_at
            from pgbaton.permit as p
            where p.queue_id = of_limit.queue_id and p.kind = of_limit.kind and p.no = n.no
            order by p.queue_id desc, p.kind desc, p.no desc, p.version desc
            limit 1
        ) as v
    ) as h
$$;
