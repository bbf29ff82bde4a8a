-- Records the id below which all release rows and rewinds have been processed, so that claims skip their dead index
-- entries. It stops at the first remaining row and at the usable horizon, above which an open transaction may still
-- commit one. released_from is the current watermark; a rise of less than 16 is not recorded.
create or replace function pgbaton._record_event_watermark(released_from bigint, at timestamptz)
returns void
language plpgsql volatile
as $$
declare
    v_xmin constant xid8 := pg_snapshot_xmin(pg_current_snapshot());
    v_horizon pgbaton.watermark;
    v_from bigint;
begin
    select w.* into v_horizon from pgbaton._usable_horizon('release_horizon', v_xmin, at) as w;
    if not found then
        return;
    end if;
    v_from := least(
        v_horizon.value + 1,
        (select r.id from pgbaton.baton_release as r where r.id >= released_from order by r.id limit 1),
        (select r.id from pgbaton.rewind as r where r.id >= released_from order by r.id limit 1)
    );
    if v_from >= released_from + 16 then
        -- At least this transaction's id, so that only a sweep that sees the watermark can prove it. A proven horizon
        -- is not enough: released_from may already hide a row.
        insert into pgbaton.watermark (kind, lane_id, value, below_xid, recorded_at)
        values ('released', 0, v_from, greatest(v_horizon.below_xid, pg_current_xact_id()), at);
    end if;
end;
$$;
