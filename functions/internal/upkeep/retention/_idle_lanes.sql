-- The lanes of these queues (null: all) that no job, staged row or schedule uses. It reads in one snapshot, so it sees
-- a job that moves between tables. Of the lanes of tenants it checks the page that delete_idle_lanes chose.
create or replace function pgbaton._idle_lanes(queue_ids integer[])
returns setof pgbaton.lane
language plpgsql stable
as $$
declare
    v_below constant integer := coalesce((pgbaton._retention_cursor('idle lanes')).value, 0);
    v_idle constant pgbaton.lane[] := array(
        select l::pgbaton.lane
        from (
            -- The first lane is kept, so a queue with only one lane is never locked for this.
            select o.* from pgbaton.queue as q
            cross join lateral (
                select n.* from pgbaton.lane as n where n.queue_id = q.id and n.tenant = ''
                order by pgbaton._is_tenant_lane(n.id) <> q.has_tenants, abs(n.id)
                offset 1
            ) as o
            where queue_ids is null or q.id = any (queue_ids)
            union all
            select o.* from (select n.* from pgbaton.lane as n where n.id < v_below order by n.id desc limit 5000) as o
            where o.tenant <> '' and (queue_ids is null or o.queue_id = any (queue_ids))
        ) as l
        where (pgbaton._is_common_lane(l.id) or not exists (
                select from pgbaton.turn as t where t.lane_id = l.id
                union all
                select from pgbaton.lane as n where n.ring_id = l.id and (n.ring_id < 0) is true
            ))
            and not exists (select from pgbaton.job_history as h where h.lane_id = l.id offset 0)
            and not exists (select from pgbaton.claimable_span as s where s.lane_id = l.id offset 0)
            and not exists (select from pgbaton.spark_chunk as c where c.queue_id = l.queue_id)
            and (l.queue_id, l.priority, l.job_type, l.tags) not in (
                select s.queue_id, s.priority, s.job_type, t.tags
                from pgbaton.schedule as s
                cross join lateral (  -- its lane and its ring
                    values (s.tags), (array(select g.tag from unnest(s.tags) as g (tag) where g.tag !~ '^tenant:'))
                ) as t (tags)
            )
    );
    v_live record;
begin
    if cardinality(v_idle) = 0 then
        return;
    end if;
    -- No index finds the other live jobs by lane. Producers wait for this scan, hence the limit.
    select array_agg(distinct s.lane_id) as lane_ids, count(*) as spans into v_live
    from (
        select n.lane_id from only pgbaton.span as n where not n.ready
        union all
        select n.lane_id from pgbaton.leased_span as n
        limit 250000
    ) as s;
    return query
    select l.* from unnest(v_idle) as l where v_live.spans < 250000 and l.id not in (select unnest(v_live.lane_ids));
end;
$$;
