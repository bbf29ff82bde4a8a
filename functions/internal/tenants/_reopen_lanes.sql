-- _add_turns for lanes whose tenants may go on. The lanes of a limited tenant return in the order of its usage row,
-- so that they share its limit; other lanes by their oldest job. An enqueue gives a turn even to a lane whose tenant is
-- at its limit. Such a turn is put in that order too, or a lane that keeps getting jobs would take every freed slot.
create or replace function pgbaton._reopen_lanes(lane_ids integer[])
returns void
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
    v_overtaking_ids integer[];
begin
    if cardinality(lane_ids) > 1 then
        select
            array_agg(f.id order by f.rank, f.head), array_agg(f.id) filter (where f.has_turn and f.follows_returning)
        into lane_ids, v_overtaking_ids
        from (
            select
                l.id, h.head, n.rank, n.has_turn,
                bool_or(not n.has_turn) over (partition by n.queue_id, n.tenant, n.priority order by n.rank, h.head)
                as follows_returning
            from unnest(lane_ids) as l (id)
            cross join lateral pgbaton._tenant_lane_head(l.id, v_event_floor) as h
            left join lateral (
                select o.queue_id, o.tenant, o.priority, exists (
                    select from pgbaton.turn as t
                    where t.lane_id = o.id and t.position >= (select s.start from pgbaton._ring_start(o.ring_id) as s)
                    order by t.lane_id desc, t.position desc
                    limit 1 offset 0
                ) as has_turn, array_position((pgbaton._tenant_usage(o.queue_id, o.tenant)).lane_ids, o.id) as rank
                from pgbaton.lane as o
                where o.id = l.id and h.head is not null
                offset 0
            ) as n on true
        ) as f;
    end if;
    if v_overtaking_ids is not null and pgbaton._is_read_committed() then
        delete from pgbaton.turn as t
        where t.ctid = any (array(
            select o.ctid from unnest(v_overtaking_ids) as u (id)
            cross join lateral (select n.ring_id from pgbaton.lane as n where n.id = u.id offset 0) as l
            cross join lateral (
                select n.ctid from pgbaton.turn as n
                where n.lane_id = u.id and n.position >= (select s.start from pgbaton._ring_start(l.ring_id) as s)
                order by n.lane_id, n.position
                for update skip locked
            ) as o
        ));
    end if;
    if lane_ids <> '{}' then
        perform pgbaton._add_turns(lane_ids);
    end if;
end;
$$;
