-- The queues of the jobs that a call reports, if its own claim may take the slots that they free. Idle workers are then
-- notified after that claim. Null if they can be notified at once, which is always correct.
-- is_idle: the worker expects few jobs, so it is worth checking that none waits for the slot of a tenant.
create or replace function pgbaton._queues_to_refill(
    outcomes jsonb, lease_tokens bigint[], queues text[], is_idle boolean
)
returns integer[]
language plpgsql volatile
as $$
declare
    v_queue_ids integer[];
    v_lane_ids integer[];
begin
    if queues is not null and not exists (select from pgbaton.queue as q where q.name = any (queues) and q.is_limited)
    then
        return null;
    end if;
    if outcomes <> '[]' then
        lease_tokens := array(
            select g.lease_token from pgbaton._outcome_groups(outcomes) as g union select unnest(lease_tokens)
        );
    end if;
    select coalesce(array_agg(s.queue_id), '{}'), array_agg(s.lane_id) into v_queue_ids, v_lane_ids
    from (
        -- Not held_span: "is true" keeps the planner from reading all leases and searching the tokens for each.
        select n.queue_id, n.lane_id from only pgbaton.span as n
        where n.lease_token = any (lease_tokens) and (n.lease_until is not null) is true
        union all
        select n.queue_id, n.lane_id from pgbaton.leased_span as n where n.lease_token = any (lease_tokens)
    ) as s;
    if queues is null
        and not exists (select from pgbaton.queue as q where q.id = any (v_queue_ids) and q.is_limited)
    then
        return null;
    elsif is_idle and cardinality(v_lane_ids) <= 8 and not pgbaton._has_common_lanes(v_lane_ids) then
        v_lane_ids := array(
            select t.id from pgbaton.lane as l
            cross join lateral pgbaton._tenant_lanes(l.queue_id, l.tenant) as t (id)
            where l.id = any (v_lane_ids)
                and not exists (select from pgbaton.queue_limit as m where m.queue_id = any (v_queue_ids))
        );
        if v_lane_ids <> '{}' and not pgbaton._has_heads(v_lane_ids, pgbaton._event_floor()) then
            return null;
        end if;
    end if;
    return v_queue_ids;
end;
$$;
