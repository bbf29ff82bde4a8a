-- Records two horizons, the last allocated position and the last allocated id of release rows and rewinds, each with
-- a _new_xid as below_xid. Once all transactions below that id have ended, no new job or release row can commit at or
-- below a horizon, so a watermark may rise to it.
-- Waits until 1,024 positions or 16 ids have been allocated since last_horizon and last_release. If is_old, one
-- position is enough. A transaction that already has an id pays more, so it records them only if is_old.
create or replace function pgbaton._record_horizon(
    last_horizon bigint, is_old boolean, last_release bigint, at timestamptz
)
returns void
language plpgsql volatile
as $$
declare
    -- Selecting from the sequence would be a sequential scan, whose cost with enable_seqscan off triggers JIT.
    v_position constant bigint := coalesce(pg_sequence_last_value('pgbaton.position_seq'), 0);
    v_release constant bigint := coalesce(pg_sequence_last_value('pgbaton.baton_release_id_seq'), 0);
    v_below_xid xid8;
begin
    if v_position < last_horizon + (case when is_old then 1 else 64 * 16 end) and v_release < last_release + 16
        or not is_old and pg_current_xact_id_if_assigned() is not null
    then
        return;
    end if;
    -- Writers get their transaction id before they allocate a position or the id of a release row. This id is assigned
    -- after the sequences were read, so all their ids are lower. With an earlier id, a younger enqueue could still be
    -- open behind a horizon that counts as proven, and its job would be skipped.
    v_below_xid := pgbaton._new_xid();
    insert into pgbaton.watermark (kind, lane_id, value, below_xid, recorded_at)
    select n.kind, 0, n.value, v_below_xid, at
    from (values ('horizon', v_position), ('release_horizon', v_release)) as n (kind, value)
    -- An equal, older horizon is proven sooner. Duplicates would later be deleted, and leave dead entries at the end of
    -- the index, where every claim reads.
    where not exists (
        select from pgbaton.watermark as w
        where w.kind = n.kind and w.lane_id = 0 and w.value = n.value and w.below_xid <= v_below_xid
        offset 0
    );
end;
$$;
