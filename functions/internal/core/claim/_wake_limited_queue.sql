-- Notifies the workers that are idle on the first 100 lanes with claimable jobs of a limited queue. at is the time at
-- which its rate refills; if at is null, workers are notified only if the limits allow a start now. max_sleepers and
-- jobs are passed to _wake_lanes.
-- are_freed: jobs is the number of places that the caller has freed. Nobody is woken if no job has waited for them. A
-- worker that later finds the queue full polls until this transaction ends; see _look_for_work.
create or replace function pgbaton._wake_limited_queue(
    queue_id integer, policy pgbaton.queue_policy, at timestamptz, max_sleepers bigint, jobs bigint,
    are_freed boolean default false
)
returns void
language plpgsql volatile
as $$
declare
    v_lanes pgbaton.lanes;
begin
    v_lanes := pgbaton._scan_starts(
        array[queue_id], case policy when 'standard' then array[queue_id] end, pgbaton._event_floor()
    );
    if not pgbaton._has_tenant_lanes(v_lanes.lane_ids) then
        v_lanes := pgbaton._lane_heads(v_lanes, 100);
        if v_lanes.lane_ids is null or are_freed and pgbaton._had_room(queue_id, v_lanes, jobs) then
            return;
        end if;
    end if;
    if at is null and (pgbaton._queues_with_capacity(array[queue_id], array[queue_id])).open_ids = '{}' then
        return;
    elsif pgbaton._has_tenant_lanes(v_lanes.lane_ids) then
        -- Held tenants too: the woken worker learns when their rate or pause ends.
        v_lanes := pgbaton._lane_heads(pgbaton._open_lanes(v_lanes, '{}', 100, with_held => true), 100);
    end if;
    perform pgbaton._wake_lanes(v_lanes.lane_ids, at, max_sleepers, jobs);
end;
$$;
