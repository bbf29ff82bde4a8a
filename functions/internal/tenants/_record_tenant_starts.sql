-- Counts the spans that a claim leased in these turns against the limits of their tenants. Raises 40001.
create or replace function pgbaton._record_tenant_starts(turns pgbaton.taken_turn[], spans pgbaton.span[])
returns void
language plpgsql volatile
as $$
declare
    v_token constant bigint := spans[1].lease_token;
    v_turn record;
    v_usage pgbaton.tenant_usage;
    v_lane_id integer;
begin
    for v_turn in
        select t.usage, array_agg(t.lane_id order by t.ordinality) as lane_ids, sum(s.jobs) as jobs
        from unnest(turns) with ordinality as t
        inner join (
            select n.lane_id, sum(n.hi - n.lo + 1) as jobs from unnest(spans) as n group by n.lane_id
        ) as s on s.lane_id = t.lane_id
        where (t.usage).version is not null
        group by t.usage
    loop
        v_usage := v_turn.usage;
        v_usage.lease_tokens := array_remove(v_usage.lease_tokens, v_token) || v_token;
        foreach v_lane_id in array v_turn.lane_ids loop
            v_usage.lane_ids := array_remove(v_usage.lane_ids, v_lane_id) || v_lane_id;
        end loop;
        perform pgbaton._save_tenant_usage(v_usage);
        insert into pgbaton.tenant_start (started_at, expires_at, total, lease_token, jobs, queue_id, tenant)
        select
            t.at, t.at + make_interval(secs => extract(epoch from m.rate_interval)), coalesce(l.total, 0) + v_turn.jobs,
            v_token, v_turn.jobs, v_usage.queue_id, v_usage.tenant
        from pgbaton._tenant_limit(v_usage.queue_id, v_usage.tenant) as m
        left join pgbaton._last_tenant_start(v_usage.queue_id, v_usage.tenant) as l on true
        cross join lateral (select greatest(spans[1].claimed_at, l.started_at)) as t (at)
        where m.rate_count is not null;
    end loop;
end;
$$;
