-- Deletes watermarks that are ahead of their sequence or their clock, and lowers floors that hide rows. Such a bound
-- would hide new work too, so the sweep could not make up for it.
-- is_full: also checks the watermarks of rings and lanes, and looks behind the proven ones.
create or replace function pgbaton._maintain_repair_scan_bounds(at timestamptz, is_full boolean)
returns jsonb
language plpgsql volatile
as $$
declare
    -- Each bound is read before what it is compared with, so that a concurrent rise does not look like a fault.
    v_event_floor constant bigint := pg_sequence_last_value('pgbaton.release_floor_seq');
    v_sleeper_floor constant bigint := pg_sequence_last_value('pgbaton.sleeper_floor_seq');
    v_event_watermark bigint;
    v_is_hidden boolean;  -- null if no row is below the floor
    v_count bigint;
begin
    with bounds (kind, lane_id, highest) as materialized (
        values
            ('released', 0, pgbaton._sequence_value('pgbaton.baton_release_id_seq') + 1),
            ('release_horizon', 0, pgbaton._sequence_value('pgbaton.baton_release_id_seq')),
            ('due', 0, pgbaton._micros(at)),
            ('lease', 0, pgbaton._micros(at))
        union all
        select 'lane', l.id, (select pgbaton._sequence_value('pgbaton.position_seq'))
        from pgbaton.lane as l
        where is_full and pgbaton._is_common_lane(l.id) and l.has_watermark
        union all
        select 'turn', r.id, (select pgbaton._sequence_value('pgbaton.position_seq'))
        from pgbaton._marked_rings() as r
        where is_full
    )
    delete from pgbaton.watermark as w
    where w.ctid = any (array(
        select f.row_id from bounds as b
        cross join lateral (
            select o.ctid as row_id from pgbaton.watermark as o
            where o.kind = b.kind and o.lane_id = b.lane_id and o.value > b.highest
                and (o.kind not in ('due', 'lease') or o.value > pgbaton._micros(o.recorded_at))
            for update skip locked
        ) as f
    ));
    get diagnostics v_count = row_count;

    v_event_watermark := pgbaton._event_watermark();
    -- An old snapshot also shows rows that have been processed since. They lower the floor, but prove no fault.
    select bool_or(e.deleter = xid '0' or pgbaton._is_read_committed()) into v_is_hidden
    from (
        select r.xmax as deleter from pgbaton.baton_release as r
        where r.id >= v_event_watermark and r.id < v_event_floor
        union all
        select r.xmax from pgbaton.rewind as r where r.id >= v_event_watermark and r.id < v_event_floor
        limit 1000
    ) as e;
    if v_event_floor > pgbaton._sequence_value('pgbaton.baton_release_id_seq') + 1 then
        v_is_hidden := true;
    end if;
    if v_is_hidden is not null then
        perform setval('pgbaton.release_floor_seq', greatest(v_event_watermark, 1));
        v_count := v_count + v_is_hidden::integer;
    end if;
    if v_sleeper_floor > pgbaton._sequence_value('pgbaton.sleeper_id_seq') + 1 then
        perform setval('pgbaton.sleeper_floor_seq', 1);
        v_count := v_count + 1;
    end if;
    if v_count > 0 then
        perform pgbaton._record_repair('watermarks and floors that were too high', v_count);
        perform pgbaton._wake_queues(null);
    end if;
    if is_full then
        perform pgbaton._check_proven_watermarks();
        perform pgbaton._repair_tenant_watermarks(pgbaton._row_limit_in_time(5000));
    end if;
    return jsonb '{}';
end;
$$;
