-- Records on the permits from _acquire_permits that a claim starts these spans at the given time, using one unit of
-- each limit for each job. before: the spans that the claim leased earlier, after which the ordinals of concurrency
-- permits continue.
create or replace function pgbaton._consume_permits(
    permits pgbaton.permit[], spans pgbaton.span[], before pgbaton.span[], lease_token bigint, at timestamptz
)
returns void
language plpgsql volatile
as $$
begin
    with started as (
        select s.queue_id, sum((s.hi - s.lo + 1)::integer) as jobs from unnest(spans) as s group by s.queue_id
    ), needed as (
        select n.*, least(n.units - n.used, s.jobs - n.before) as more
        from (
            select u.*, sum(u.units - u.used) over w - (u.units - u.used) as before
            from unnest(permits) with ordinality as u
            window w as (partition by u.queue_id, u.kind order by u.ordinality)
        ) as n
        inner join started as s on s.queue_id = n.queue_id
        where n.before < s.jobs
    )
    update pgbaton.permit as p
    set version = nextval('pgbaton.permit_seq'), used = n.used + n.more,
        ordinal = case when n.kind = 'running' then n.before + 1 + (
            select coalesce(sum((s.hi - s.lo + 1)::integer), 0) from unnest(_consume_permits.before) as s
            where s.queue_id = n.queue_id
        ) end,
        lease_token = _consume_permits.lease_token,
        free_at = case when n.kind <> 'running' then pgbaton._add_interval(at, (
            select l.refill from pgbaton.queue_limit as l where l.queue_id = n.queue_id and l.kind = n.kind
        )) end
    from needed as n
    cross join lateral (
        -- Look up each permit by its key. A join might read the whole index, including its dead entries.
        select o.ctid from pgbaton.permit as o
        where o.queue_id = n.queue_id and o.kind = n.kind and o.no = n.no and o.version = n.version
        offset 0
    ) as k
    where p.ctid = k.ctid;
end;
$$;
