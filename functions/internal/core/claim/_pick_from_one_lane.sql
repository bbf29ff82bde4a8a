-- The fast path of _pick_from_lanes, for a standard queue without limits when there are no rewinds. It uses few and
-- simple statements, because starting a statement costs more than reading one row.
-- If exactly one lane matches and its first unlocked span has batch_size jobs, it removes them from ready_span and
-- returns them as cut, with the priority, job type and tags of the lane. The caller must lease them.
-- If that span is too small or may be isolated, or there is none, it returns the lane in lanes, with the span's
-- position as its head. If several lanes match, or none, or a ring, it returns nulls.
create or replace function pgbaton._pick_from_one_lane(
    queue_id integer, job_types text[], tags text[], batch_size integer,
    out cut pgbaton.span, out priority integer, out job_type text, out lane_tags text[], out lanes pgbaton.lanes
)
language plpgsql volatile
as $$
declare
    v_step constant bigint := 1024 * least(batch_size, 16);  -- the same as in _pick_from_lanes
    v_matches constant pgbaton.lane[] := array(
        select l from pgbaton.lane as l
        where l.queue_id = _pick_from_one_lane.queue_id and l.tenant = ''
            and (job_types is null
                or pgbaton._is_long_filter(job_types, null) is not true and l.job_type = any (job_types))
            and (l.tags @> _pick_from_one_lane.tags or pgbaton._is_tenant_lane(l.id))
        limit 2
    );
    v_lane constant pgbaton.lane := v_matches[1];
    v_start bigint := 0;
    v_until bigint;
    v_lo bigint;
    v_hi bigint;
    v_position bigint;
    v_may_be_isolated boolean;
begin
    if cardinality(v_matches) <> 1 or pgbaton._is_tenant_lane(v_lane.id) then
        return;
    end if;
    priority := v_lane.priority;
    job_type := v_lane.job_type;
    lane_tags := v_lane.tags;
    if v_lane.has_watermark then
        select w.value into v_start from pgbaton._newest_watermark('lane', v_lane.id) as w;
        v_start := coalesce(v_start, 0);
    end if;
    -- Try a short range first: an index scan reads all matching entries of a page, although one is enough.
    foreach v_until in array array[v_start + 64 * (32 + batch_size), 9223372036854775807] loop
        select s.lo, s.hi, s.position, s.state = 'unknown_retry' into v_lo, v_hi, v_position, v_may_be_isolated
        from pgbaton.ready_span as s
        where s.lane_id = v_lane.id and s.position between v_start and v_until
        order by s.lane_id, s.position
        limit 1
        for update skip locked;
        exit when found;
    end loop;
    if v_hi - v_lo + 1 > batch_size then
        update pgbaton.ready_span as s set lo = s.lo + batch_size where s.hi = v_hi returning s.* into cut;
        cut.lo := v_lo;
        cut.hi := v_lo + batch_size - 1;
        cut.position := v_position - (v_hi - cut.hi);
    elsif v_hi - v_lo + 1 = batch_size and not v_may_be_isolated then
        delete from pgbaton.ready_span as s where s.hi = v_hi returning s.* into cut;
    else
        lanes := row(array[v_lane.id], array[priority], '{t}', array[v_start], array[v_start], array[v_position]);
        return;
    end if;
    if v_position >= v_start + v_step then
        perform pgbaton._advance_watermark(v_lane.id, true, v_start, v_step / 2);
    end if;
end;
$$;
