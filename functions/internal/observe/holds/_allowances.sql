-- The timed pause and the limits of a tenant (empty: of the queue itself), in the order in which they are explained.
-- free: how many more starts it allows at the given time; it holds the jobs if that is 0. Of a tenant, only the first
-- one that holds is listed, or else one row without a hold for all its limits.
-- since: when a pause began. until: when a hold ends; null if a running job must finish first.
create or replace function pgbaton._allowances(queue_id integer, tenant text, at timestamptz)
returns table (hold text, free bigint, since timestamptz, until timestamptz)
language plpgsql volatile
as $$
declare
    v_limit pgbaton.queue_limit;
begin
    if pgbaton._has_timed_pauses_or_tenant_limits() then
        return query
        select case when _allowances.tenant = '' then 'queue pause' else 'tenant pause' end, 0::bigint, (
            select min(p.paused_at) from pgbaton.timed_pause as p
            where p.queue_id = _allowances.queue_id and p.tenant = _allowances.tenant and p.ends_at = e.ends_at
        ), e.ends_at
        from pgbaton._paused_until(queue_id, tenant, at) as e;
        if tenant <> '' and not found then
            return query
            select
                case c.held_by when 'rate' then 'tenant rate' when 'max_running' then 'tenant concurrency' end,
                c.jobs, null::timestamptz, c.next_at
            from pgbaton._read_capacity(queue_id, tenant, at, reads_lanes => true) as c
            where c.jobs is not null;
        end if;
    end if;
    if tenant <> '' then
        return;
    end if;
    for v_limit in
        select l.* from pgbaton.queue_limit as l
        where l.queue_id = _allowances.queue_id and l.kind in ('running', 'rate', 'burst')
        order by l.kind = 'running', l.kind = 'burst'
    loop
        hold := case when v_limit.kind = 'running' then 'queue concurrency' else 'queue rate' end;
        -- After max_running was lowered, each job that runs on an excess permit cancels out a free one.
        select
            greatest(sum(case
                when p.no <= v_limit.permits then greatest(p.units - p.used, 0)
                when v_limit.kind = 'running' then -p.used
            end), 0),
            min(p.free_at) filter (where v_limit.kind <> 'running' and p.no <= v_limit.permits)
        into free, until
        -- The clock is read after the snapshot, as in _free_permits.
        from (select greatest(at, pgbaton._now()) as moment offset 0) as t
        cross join lateral pgbaton._permits(v_limit, t.moment) as p;
        until := case when free = 0 then until end;
        return next;
    end loop;
end;
$$;
