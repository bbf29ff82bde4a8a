-- Returns the jobs of these leased spans, which never started, to the rates of their tenants. Never waits: a start
-- that is locked is not refunded, which only makes the limit stricter.
create or replace function pgbaton._refund_tenant_starts(spans pgbaton.span[])
returns void
language plpgsql volatile
as $$
declare
    v_claim record;
begin
    for v_claim in
        select s.queue_id, l.tenant, s.lease_token, s.claimed_at, count(*) + sum(s.hi - s.lo) as jobs
        from unnest(spans) as s
        cross join lateral (select n.tenant from pgbaton.lane as n where n.id = s.lane_id offset 0) as l
        where pgbaton._is_tenant_lane(s.lane_id) and s.lease_until is not null
        group by 1, 2, 3, 4
    loop
        continue when not pg_try_advisory_xact_lock_shared(pgbaton._advisory_class('queue limits'), v_claim.queue_id);
        with own as materialized (
            select s.ctid as address, s.jobs - s.refunded as jobs from pgbaton.tenant_start as s
            where s.queue_id = v_claim.queue_id and s.tenant = v_claim.tenant and s.started_at = v_claim.claimed_at
                and s.lease_token = v_claim.lease_token
            for update skip locked
        ), shares as (
            select o.address, least(o.jobs, v_claim.jobs + o.jobs - sum(o.jobs) over (order by o.address)) as refund
            from own as o
        )
        update pgbaton.tenant_start as s set refunded = s.refunded + r.refund
        from shares as r
        where s.ctid = r.address and r.refund > 0;
        if found then
            perform pgbaton._reopen_lanes(array(select pgbaton._tenant_lanes(v_claim.queue_id, v_claim.tenant)));
        end if;
    end loop;
end;
$$;
