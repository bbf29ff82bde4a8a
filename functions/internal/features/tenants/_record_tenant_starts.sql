-- Counts the spans that a claim leased in these turns against the limits of their tenants. A tenant that got
-- fewer jobs than were picked has slots left, and gets a turn for them. Raises 40001.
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
        select t.*, (select m.rate_interval from pgbaton._tenant_limit((t.usage).queue_id, (t.usage).tenant) as m)
        from (
            select
                t.usage, min(t.lane_id) as lane_id, max(t.jobs) as picked, coalesce(sum(s.jobs), 0) as jobs,
                array_agg(s.lane_id order by t.ordinality) filter (where s.jobs > 0) as lane_ids
            from unnest(turns) with ordinality as t
            left join (
                select n.lane_id, sum(n.hi - n.lo + 1) as jobs from unnest(spans) as n group by n.lane_id
            ) as s on s.lane_id = t.lane_id
            where (t.usage).version is not null
            group by t.usage
        ) as t
    loop
        if v_turn.jobs < v_turn.picked then
            perform pgbaton._free_tenant_slots(array[v_turn.lane_id]);
        end if;
        continue when v_turn.jobs = 0;
        v_usage := v_turn.usage;
        v_usage.lease_tokens := array_remove(v_usage.lease_tokens, v_token) || v_token;
        foreach v_lane_id in array v_turn.lane_ids loop
            v_usage.lane_ids := array_remove(v_usage.lane_ids, v_lane_id) || v_lane_id;
        end loop;
        perform pgbaton._save_tenant_usage(v_usage);
        continue when v_turn.rate_interval is null;
        insert into pgbaton.tenant_start (started_at, expires_at, total, lease_token, jobs, queue_id, tenant)
        select
            t.at, t.at + make_interval(secs => extract(epoch from v_turn.rate_interval)),
            coalesce(l.total, 0) + v_turn.jobs, v_token, v_turn.jobs, v_usage.queue_id, v_usage.tenant
        from (select) as one
        left join pgbaton._last_tenant_start(v_usage.queue_id, v_usage.tenant) as l on true
        cross join lateral (select greatest(spans[1].claimed_at, l.started_at)) as t (at);
    end loop;
end;
$$;
