-- Wakes the workers of those of these lanes whose limits still allow a start. They may have been left asleep while the
-- capacity was offered to the calling worker.
create or replace function pgbaton._pass_on_capacity(lane_ids integer[])
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_queue_ids integer[] := array(select distinct l.queue_id from pgbaton.lane as l where l.id = any (lane_ids));
begin
    v_queue_ids := (pgbaton._queues_with_capacity(v_queue_ids, v_queue_ids)).open_ids;
    lane_ids := array(
        select l.id from pgbaton.lane as l
        where l.id = any (lane_ids) and case
            when l.queue_id <> all (v_queue_ids) then false
            when l.ring_id is null then true
            else pgbaton._is_tenant_open(l.queue_id, l.tenant, v_now)
        end
    );
    if lane_ids <> '{}' then
        lock table pgbaton.span in row exclusive mode;  -- for _is_seen_by_all
        perform pgbaton._wake_lanes(lane_ids, max_sleepers => cardinality(lane_ids) + 1, jobs => 1);
    end if;
end;
$$;
