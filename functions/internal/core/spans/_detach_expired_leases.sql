-- Detaches spans whose lease expired between leases_from and at, for the caller to pass to _recover; null if there are
-- none. Skips locked spans, so it never waits. max_spans, queue_ids and only_lo (the first id of one span) restrict the
-- selection unless they are null.
create or replace function pgbaton._detach_expired_leases(
    leases_from timestamptz, at timestamptz, max_spans integer, queue_ids integer[] default null,
    only_lo bigint default null
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_spans pgbaton.span[];
begin
    with expired as materialized (
        select s.lo, s.hi from only pgbaton.span as s
        where s.state in ('active', 'cancelling')
            and s.lease_until >= leases_from and s.lease_until < at
            and (queue_ids is null or s.queue_id = any (queue_ids))
            and (only_lo is null or s.lo = only_lo)
        order by s.lease_until
        limit max_spans
        for update skip locked
    ), expired_standard as materialized (
        select s.lo, s.hi from pgbaton.leased_span as s
        where s.state in ('active', 'cancelling')
            and s.lease_until >= leases_from and s.lease_until < at
            and (queue_ids is null or s.queue_id = any (queue_ids))
            and (only_lo is null or s.lo = only_lo)
        order by s.lease_until
        limit max_spans
        for update skip locked
    ), taken as materialized (
        select e.* from expired as e
        union all
        select p.* from expired_standard as p
        limit max_spans
    ), removed as (
        delete from pgbaton.span as s
        where s.lo = any (array(select t.lo from taken as t)) and s.hi = any (array(select t.hi from taken as t))
        returning s.*
    )
    select array_agg(r::pgbaton.span) into v_spans from removed as r;
    return v_spans;
end;
$$;
