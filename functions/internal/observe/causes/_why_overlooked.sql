-- The headline for a live job that claims overlook, because a scan starts beyond it or its event is missing; else null.
-- event_floor: the result of _event_floor. Reads all rows in one snapshot.
create or replace function pgbaton._why_overlooked(job_id bigint, event_floor bigint)
returns text
language plpgsql stable
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_span pgbaton.span;
    v_bounds record;
    v_cause text;
begin
    select s.* into v_span from pgbaton.span as s where pgbaton._covers(s.lo, s.hi, job_id);
    select b.due_from, b.leases_from, b.released_from into v_bounds from pgbaton._scan_bounds() as b;
    if v_span.ready then
        select 'it is behind the watermark of its lane' into v_cause
        from pgbaton._newest_watermark('lane', v_span.lane_id) as w
        where v_span.position < w.value and not exists (
            select from pgbaton.rewind as r
            where r.lane_id = v_span.lane_id and r.id >= event_floor and r.position <= v_span.position
        );
        if v_cause is null and pgbaton._is_tenant_lane(v_span.lane_id) then
            select 'its tenant has no turn' into v_cause from pgbaton.lane as l
            where l.id = v_span.lane_id and pgbaton._lacks_turn(l, event_floor, v_now);
        end if;
    elsif v_span.lease_until < least(v_now, v_bounds.leases_from) then
        v_cause := 'its lease expired behind the watermark of leases';
    elsif v_span.state = 'waiting' then
        select 'no job holds its key, and claims see no event that would pass the key on' into v_cause
        where not exists (select from pgbaton._key_holders(v_span.queue_id, v_span.singleton_key))
            and not pgbaton._is_at_key_limit(v_span.queue_id, v_span.singleton_key)
            and not pgbaton._has_key_event(v_span.queue_id, v_span.singleton_key, v_bounds.released_from);
    elsif v_span.state not in ('pending', 'retry', 'unknown_retry') then
        return null;
    elsif v_span.run_at < least(v_now, v_bounds.due_from) then
        v_cause := 'it became due behind the watermark of due jobs';
    elsif pgbaton._waits_for_parents(v_span.run_at) then
        select 'a job that it waits for has ended, and claims see no event for that' into v_cause
        from pgbaton._parents_without_event(array(
            select w.parent_id from pgbaton.job_wait as w where w.child_id = job_id and w.level = 0 limit 1000
        ), v_bounds.released_from);
    elsif v_span.run_at is null and v_span.held_key is not null then
        select 'its key was resumed, and claims see no event for that' into v_cause
        where not pgbaton._has_key_event(v_span.queue_id, v_span.held_key, v_bounds.released_from) and not exists (
            select from pgbaton.paused_key as k where k.queue_id = v_span.queue_id and k.singleton_key = v_span.held_key
        );
    end if;
    return 'Claims overlook job ' || job_id || ': ' || v_cause;
end;
$$;
