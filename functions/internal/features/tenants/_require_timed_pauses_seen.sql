-- For REPEATABLE READ and SERIALIZABLE: raises 40001 if the tenant or the queue of one of these spans got a timed pause
-- that committed after the snapshot, or if that would take more than 10,000 checks to rule out.
create or replace function pgbaton._require_timed_pauses_seen(spans pgbaton.span[])
returns void
language plpgsql volatile
as $$
declare
    v_snapshot constant pg_snapshot := pg_current_snapshot();
    v_first constant bigint := pg_snapshot_xmax(v_snapshot)::text::bigint;
    v_last bigint := coalesce(pg_sequence_last_value('pgbaton.pause_xid_seq'), 0);
    v_now constant timestamptz := pgbaton._now();
    v_xids xid8[];
    v_count bigint;
begin
    if v_last >= v_first then
        -- After a restore, the sequence may be ahead of the server. A subtransaction that writes gets the next id.
        insert into pgbaton.timed_pause (paused_at, ends_at, queue_id, tenant) values (v_now, v_now, 0, '')
        returning least(v_last, pgbaton._full_xid(xmin, v_first + 2000000000)) into v_last;
    end if;
    -- The snapshot misses the transactions that were running when it was taken, and all later ones.
    v_xids := array(
        select u.xid from (
            select x.xid from pg_snapshot_xip(v_snapshot) as x (xid) where x.xid::text::bigint <= v_last
            union all
            select n.xid::text::xid8 from generate_series(v_first, least(v_last, v_first + 10000)) as n (xid)
        ) as u
        where pg_xact_status(u.xid) = 'committed'
    );
    if v_xids <> '{}' then
        -- Unlike a query, the unique index finds rows that the snapshot cannot see. The insert then raises 40001.
        insert into pgbaton.timed_pause (paused_at, ends_at, queue_id, tenant, added_by)
        select v_now, v_now, t.queue_id, t.tenant, x.xid from (
            select distinct l.queue_id, n.tenant from unnest(spans) as s
            cross join lateral (select o.queue_id, o.tenant from pgbaton.lane as o where o.id = s.lane_id offset 0) as l
            cross join unnest(array['', l.tenant]) as n (tenant)
        ) as t
        cross join unnest(v_xids) as x (xid)
        limit 10001
        on conflict (added_by, queue_id, tenant) where added_by is not null do nothing;
        get diagnostics v_count = row_count;
    end if;
    if v_count > 10000 or v_last > v_first + 10000 then
        raise exception using
            errcode = 'serialization_failure',
            message = 'a tenant or queue of this claim may have been paused since the snapshot',
            hint = 'Run the transaction again.';
    end if;
    raise exception using errcode = 'PB000', message = 'undoes the inserts';
exception when sqlstate 'PB000' then
    null;
end;
$$;
