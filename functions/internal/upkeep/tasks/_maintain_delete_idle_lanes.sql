-- Deletes the _idle_lanes of up to 20 queues, because every lane adds to the cost of a claim. Looks once an hour, and
-- only under READ COMMITTED, where the second check sees new jobs. Skips a queue that has open producers, and blocks
-- new ones until the transaction ends. names: queue ids.
create or replace function pgbaton._maintain_delete_idle_lanes(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
declare
    v_cursor pgbaton.watermark;
    v_locked integer[];
    v_max_rows integer;
    v_ids integer[];
    v_lane pgbaton.lane;
begin
    if names is null then
        v_cursor := pgbaton._retention_cursor('idle lanes');
        if not pgbaton._is_read_committed() or v_cursor.recorded_at between at - interval '1 hour' and at then
            return jsonb '{"rows": []}';
        end if;
        -- The next page of the lanes of tenants, or the first one.
        perform pgbaton._set_retention_cursor('idle lanes', 0, coalesce((
            select l.id + 1 from pgbaton.lane as l where l.id < v_cursor.value order by l.id desc offset 5000 limit 1
        ), 0), at);
        return jsonb_build_object('rows', array(
            select l.queue_id::text from pgbaton._idle_lanes(null) as l group by l.queue_id order by l.queue_id
        ));
    end if;
    -- A transaction that uses a lane holds the queue's policy lock, or the lock of _store_staged.
    v_locked := array(
        select q.id
        from (
            select n.id, n.name from pgbaton.queue as n where n.id = any (names::integer[])
            order by random()  -- so that queues which are always busy do not starve the others
            limit 20
            for no key update skip locked
        ) as q
        where pg_try_advisory_xact_lock(pgbaton._advisory_class('maintenance'), 3) and pgbaton._try_queue_lock(q.name)
    );
    v_max_rows := pgbaton._row_limit_in_time(50000);
    v_ids := array(select l.id from pgbaton._idle_lanes(v_locked) as l limit v_max_rows);
    -- An older snapshot still sees the lanes. This update makes its next call on the queue raise 40001.
    update pgbaton.queue as q set is_paused = q.is_paused
    where q.id = any (array(select l.queue_id from pgbaton.lane as l where l.id = any (v_ids)));
    delete from pgbaton.watermark as w
    where w.kind in ('lane', 'turn') and w.lane_id = any (v_ids)
        and (w.kind = 'lane' or pgbaton._is_tenant_lane(w.lane_id));
    delete from pgbaton.rewind as r where r.lane_id = any (v_ids);
    for v_lane in delete from pgbaton.lane as l where l.id = any (v_ids) returning l.* loop
        continue when v_lane.tenant = '' or exists (select from pgbaton._tenant_lanes(v_lane.queue_id, v_lane.tenant));
        delete from pgbaton.tenant_usage as u where u.queue_id = v_lane.queue_id and u.tenant = v_lane.tenant;
    end loop;
    if cardinality(v_ids) = v_max_rows then
        -- The next call continues, instead of the next hour.
        update pgbaton.watermark as w set recorded_at = '-infinity' where w.kind = 'idle lanes';
        perform pgbaton._note_work_left();
    end if;
    return jsonb '{}';
end;
$$;
