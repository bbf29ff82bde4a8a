-- Locks the tenants of the jobs of _pick_all, and returns a turn for each of their lanes. Null if a tenant is paused,
-- or has a limit and either too little room or jobs in other lanes, which may have waited for that room.
-- The arguments come from _pick_all. A skipped job may come first, so the limits must have room for it too. Call
-- _admit_to_queues first.
-- passed: the indexes of the jobs that must be left, since another claim holds their tenant.
-- is_simple: each tenant has one job, and none has a rate.
create or replace function pgbaton._admit_tenants(
    lanes pgbaton.lane[], limited_ids integer[], skipped_lane_ids integer[], out turns pgbaton.taken_turn[],
    out passed integer[], out is_simple boolean
)
language plpgsql volatile
as $$
declare
    v_lane pgbaton.lane;
    v_tenants text[];
    v_lane_ids integer[];
    v_indexes integer[];  -- of the jobs of one tenant
    v_other_ids integer[];
    v_id integer;
    v_capacity record;
    v_usages pgbaton.tenant_usage[];
    v_turns pgbaton.taken_turn[] := '{}';
begin
    foreach v_lane in array lanes loop
        v_tenants := v_tenants || (v_lane.queue_id || ' ' || v_lane.tenant);
        v_lane_ids := v_lane_ids || v_lane.id;
    end loop;
    is_simple := true;
    for v_index in 1 .. cardinality(lanes) loop
        v_lane := lanes[v_index];
        v_indexes := array_positions(v_tenants, v_tenants[v_index]);
        if v_indexes[1] = any (passed) then
            continue;
        elsif v_indexes[1] < v_index then
            is_simple := false;
            v_usages[v_index] := v_usages[v_indexes[1]];
        elsif v_lane.queue_id = any (limited_ids) and not pgbaton._try_lock_tenant(v_lane.queue_id, v_lane.tenant) then
            passed := passed || v_indexes;
            continue;
        elsif pgbaton._has_timed_pauses_or_tenant_limits() then
            v_capacity := pgbaton._read_capacity(v_lane.queue_id, v_lane.tenant, pgbaton._now(), reads_lanes => true);
            if v_capacity.jobs < cardinality(v_indexes)
                or v_capacity.jobs < cardinality(v_indexes) + cardinality(skipped_lane_ids)
                and (v_capacity.usage).lane_ids && skipped_lane_ids
            then
                return;
            end if;
            is_simple := is_simple and v_capacity.has_rate is null;
            v_usages[v_index] := v_capacity.usage;
            v_other_ids := v_other_ids || (v_capacity.usage).lane_ids;
        end if;
        if array_position(v_lane_ids, v_lane.id) = v_index then
            v_turns := v_turns || row(
                v_lane.ring_id, v_lane.id, cardinality(v_indexes), true, true, v_usages[v_index]
            )::pgbaton.taken_turn;
        end if;
    end loop;
    foreach v_id in array v_lane_ids loop
        v_other_ids := array_remove(v_other_ids, v_id);
    end loop;
    if v_other_ids <> '{}' and pgbaton._has_heads(v_other_ids, pgbaton._event_floor()) then
        return;
    end if;
    turns := v_turns;
end;
$$;
