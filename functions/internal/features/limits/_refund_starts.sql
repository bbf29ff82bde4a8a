-- Returns to the rates of a queue and key the starts that a claim counted for jobs that never started. Never waits:
-- what is locked is not refunded, which only makes the limit stricter.
create or replace function pgbaton._refund_starts(
    queue_id integer, singleton_key text, lease_token bigint, claimed_at timestamptz, jobs integer
)
returns void
language plpgsql volatile
as $$
begin
    if not pg_try_advisory_xact_lock_shared(pgbaton._advisory_class('queue limits'), queue_id) then
        return;  -- the limits are being changed
    end if;
    -- Only from permits that this claim used last. The starts on any other may count for longer than its own.
    with own as materialized (
        select l.kind, k.ctid, k.used
        from pgbaton.queue_limit as l
        cross join lateral pgbaton._permits(l, pgbaton._now()) as h
        cross join lateral (
            select p.ctid, p.used from pgbaton.permit as p
            where p.queue_id = h.queue_id and p.kind = h.kind and p.no = h.no and p.version = h.version
            for update skip locked
        ) as k
        where l.queue_id = _refund_starts.queue_id and l.kind in ('rate', 'burst')
            and h.lease_token = _refund_starts.lease_token and h.used > 0
    ), shares as (
        select o.ctid, least(o.used, jobs - (sum(o.used) over w - o.used)) as refund
        from own as o
        window w as (partition by o.kind rows unbounded preceding)
    )
    update pgbaton.permit as p
    set version = nextval('pgbaton.permit_seq'), used = p.used - s.refund
    from shares as s
    where p.ctid = s.ctid and s.refund > 0;

    update pgbaton.key_start as k
    set starts = array(
        select u.at from (
            select o.at, row_number() over (partition by o.at) as ordinal from unnest(k.starts) as o (at)
        ) as u
        where u.at <> claimed_at or u.ordinal > jobs
        order by u.at
    )
    where k.ctid = any (array(
        select n.ctid from pgbaton.key_start as n
        where n.queue_id = _refund_starts.queue_id and n.singleton_key = _refund_starts.singleton_key
        order by n.queue_id desc, n.singleton_key desc, n.version desc
        limit 1
        for update skip locked
    ));
end;
$$;
