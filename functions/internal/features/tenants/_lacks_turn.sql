-- Whether a tenant's lane has a job that may start at the given time, but neither a turn nor a deferred one that is
-- due. That breaks the invariant. event_floor: the result of _event_floor.
create or replace function pgbaton._lacks_turn(lane pgbaton.lane, event_floor bigint, at timestamptz)
returns boolean
language plpgsql stable
as $$
begin
    return case
        when (select h.head from pgbaton._tenant_lane_head(lane.id, event_floor) as h) is null then false
        when exists (
            select from pgbaton.turn as t where t.lane_id = lane.id order by t.lane_id desc, t.position desc
            limit 1 offset 0
        ) then false
        when exists (
            select from pgbaton.joint_turn as j
            where j.tenant = lane.tenant and j.queue_id = lane.queue_id and lane.id = any (j.lane_ids)
            order by j.tenant desc, j.queue_id desc, j.position desc
            limit 1 offset 0
        ) then false
        when not pgbaton._is_tenant_open(lane.queue_id, lane.tenant, at) then false
        else not exists (
            select from pgbaton._deferred_until(lane.queue_id, lane.id, '-infinity') as d where d.due_at <= at
        )
    end;
end;
$$;
