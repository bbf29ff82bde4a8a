-- Raises release_floor_seq, the source of _event_floor, to the event watermark released_from. If the newest release
-- horizon is proven, it raises it further, to the first remaining release row or rewind but no further than just past
-- that horizon: an open transaction may still commit a higher id.
-- Does nothing above READ COMMITTED or once the transaction has written. Of two concurrent calls the lower value may
-- win. That only makes claims read more until the next call.
create or replace function pgbaton._raise_event_floor(released_from bigint)
returns void
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._event_floor();
    v_settled bigint;
begin
    -- A transaction with an id may have deleted rows itself. A rollback would restore them but not the sequence, and
    -- leave them below the floor. An old snapshot may miss rows that have committed since.
    if v_floor is null or pg_current_xact_id_if_assigned() is not null or not pgbaton._is_read_committed() then
        return;
    end if;
    select greatest(released_from, least(
        h.value + 1,
        (select r.id from pgbaton.baton_release as r where r.id >= v_floor order by r.id limit 1),
        (select r.id from pgbaton.rewind as r where r.id >= v_floor order by r.id limit 1)
    ))
    into v_settled
    from (
        select w.value, w.below_xid from pgbaton._newest_watermark('release_horizon', 0) as w
    ) as h
    where h.below_xid <= pg_snapshot_xmin(pg_current_snapshot());
    v_settled := coalesce(v_settled, released_from);
    if v_settled > v_floor then
        perform setval('pgbaton.release_floor_seq', v_settled);
    end if;
end;
$$;
