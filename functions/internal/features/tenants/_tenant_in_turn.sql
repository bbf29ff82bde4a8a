-- The lanes from which a claim serves a tenant, and their rings: all that have a turn or are in a joint turn. They come
-- in the order of the tenant's usage if it has limits, and otherwise in that of their turns.
-- own_ids: those with a turn of their own. positions: the joint turns. replaced: the positions of turns to ignore. The
-- other arguments are those of _next_turns.
-- jobs, usage and slots: from _read_capacity at the given time, unless that is null. Must stay stable: with one
-- snapshot, the capacity includes every slot whose release added one of these joint turns.
create or replace function pgbaton._tenant_in_turn(
    queue_id integer, priority integer, tenant text, worker_ring_ids integer[], open_ids integer[], tags text[],
    passed integer[], replaced bigint[], at timestamptz, out lane_ids integer[], out ring_ids integer[],
    out own_ids integer[], out positions bigint[], out jobs bigint, out usage pgbaton.tenant_usage, out slots bigint
)
language plpgsql stable
as $$
declare
    v_capacity record;
begin
    if at is not null then
        v_capacity := pgbaton._read_capacity(queue_id, tenant, at, reads_lanes => true);
        jobs := v_capacity.jobs;
        usage := v_capacity.usage;
        slots := v_capacity.slots;
    end if;
    with turns as materialized (
        select l.lane_id, l.ring_id, j.position, l.ordinal
        from pgbaton._joint_turns_of(queue_id, tenant, priority) as j
        cross join lateral pgbaton._joint_lanes(j, worker_ring_ids, tags) as l
        where l.lane_id <> all (passed) and j.position <> all (replaced)
        union all
        select l.id, l.ring_id, t.position, null from pgbaton.lane as l
        cross join lateral (
            select n.position from pgbaton.turn as n
            where n.lane_id = l.id and n.position >= (select s.start from pgbaton._ring_start(l.ring_id) as s)
                and (n.position <> all (replaced)) is true
            order by n.lane_id, n.position
            limit 1
        ) as t
        where open_ids <> '{}' and l.queue_id = _tenant_in_turn.queue_id and l.tenant = _tenant_in_turn.tenant
            and l.priority = _tenant_in_turn.priority
            and (l.ring_id = any (open_ids) and l.id <> all (passed) and l.tags @> _tenant_in_turn.tags) is true
    )
    select
        coalesce(array_agg(l.lane_id), '{}'), array_agg(l.ring_id),
        array(select t.lane_id from turns as t where t.ordinal is null),
        array(select distinct t.position from turns as t where t.ordinal is not null)
    into lane_ids, ring_ids, own_ids, positions
    from (
        select f.* from (
            select distinct on (t.lane_id) t.* from turns as t order by t.lane_id, t.position
        ) as f
        order by array_position(usage.lane_ids, f.lane_id), f.position, f.ordinal
    ) as l;
end;
$$;
