-- How many jobs of a tenant may start at the given time; null for any number. If none, held_by is pause, max_running
-- or rate, and next_at is when that ends, or null if one of its jobs must finish first.
-- usage: its row, brought up to date, for _save_tenant_usage; null if it is paused or has no limits. Without
-- reads_lanes it trusts the lanes that the tenant's last claim saw. That is enough to count running jobs, but such a
-- usage must not be saved.
-- slots: how many more jobs bring it to max_running. Null without that limit, or if a job could end without giving each
-- of its lanes a turn. has_rate: true if a rate applies to these jobs, otherwise null.
create or replace function pgbaton._read_capacity(
    queue_id integer, tenant text, at timestamptz, reads_lanes boolean, out jobs bigint, out held_by text,
    out next_at timestamptz, out usage pgbaton.tenant_usage, out slots bigint, out has_rate boolean
)
language plpgsql stable
as $$
declare
    v_limit record;
    v_lane_ids integer[];
    v_window interval;
    v_used bigint;
begin
    select m.*, (select p.ends_at from pgbaton._paused_until(k.queue_id, k.tenant, at) as p) as paused_until
    into v_limit
    from (select _read_capacity.queue_id, _read_capacity.tenant) as k
    left join lateral pgbaton._tenant_limit(k.queue_id, k.tenant) as m on true;
    if v_limit.paused_until is not null then
        jobs := 0;
        held_by := 'pause';
        next_at := v_limit.paused_until;
        return;
    elsif v_limit.queue_id is null then
        return;
    end if;

    usage := pgbaton._tenant_usage(queue_id, tenant);
    v_lane_ids := usage.lane_ids;
    if reads_lanes or v_lane_ids = '{}' and usage.lease_tokens <> '{}' then  -- a new limit has seen none
        v_lane_ids := array(select t.id from pgbaton._tenant_lanes(queue_id, tenant) as t (id));
    end if;
    if v_limit.max_running is null then
        usage.lease_tokens := '{}';
    else
        select
            greatest(v_limit.max_running - coalesce(sum(h.jobs), 0), 0), coalesce(array_agg(t.token), '{}'),
            coalesce(array_agg(t.token) filter (
                where t.token = any (usage.early_tokens) or reads_lanes and not v_lane_ids <@ usage.lane_ids
            ), '{}')
        into jobs, usage.lease_tokens, usage.early_tokens
        from unnest(usage.lease_tokens) as t (token)
        cross join lateral (
            select sum(s.hi - s.lo + 1) as jobs from pgbaton.span as s
            where s.lease_token = t.token and (s.lease_until is not null and s.lane_id = any (v_lane_ids)) is true
        ) as h
        where h.jobs > 0;
        slots := case when usage.early_tokens = '{}' then jobs end;
    end if;
    if reads_lanes and not (v_lane_ids <@ usage.lane_ids and v_lane_ids @> usage.lane_ids) then  -- new lanes come last
        usage.lane_ids := array(
            select l.id from unnest(v_lane_ids) as l (id) order by array_position(usage.lane_ids, l.id), l.id desc
        );
    end if;
    if jobs = 0 then
        held_by := 'max_running';
    elsif v_limit.rate_count is not null then
        has_rate := true;
        v_window := make_interval(secs => extract(epoch from v_limit.rate_interval));
        select s.expires_at, s.jobs into next_at, v_used
        from pgbaton._tenant_starts_since(queue_id, tenant, at - v_window) as s;
        jobs := least(jobs, greatest(v_limit.rate_count - coalesce(v_used, 0), 0));
        held_by := case when jobs = 0 then 'rate' end;
        next_at := case when jobs = 0 then next_at end;
    end if;
end;
$$;
