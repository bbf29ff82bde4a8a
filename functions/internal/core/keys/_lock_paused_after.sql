-- Scans a lane from after_position until it has passed the wanted number of claimable jobs, and locks and returns the
-- holders of paused keys on the way. Skips locked rows.
create or replace function pgbaton._lock_paused_after(lane_id integer, after_position bigint, wanted integer)
returns bigint[]
language plpgsql volatile
as $$
declare
    v_span record;
    v_los bigint[] := '{}';
    v_missing integer := wanted;
begin
    for v_span in
        select s.lo, exists (
            select from pgbaton.paused_key as k where k.queue_id = s.queue_id and k.singleton_key = s.held_key offset 0
        ) as is_paused
        from only pgbaton.span as s
        where s.lane_id = _lock_paused_after.lane_id and s.ready and s.position > after_position
        order by s.lane_id, s.position
    loop
        if v_span.is_paused then
            v_los := array_append(v_los, v_span.lo);
        else
            v_missing := v_missing - 1;
            exit when v_missing = 0;
        end if;
    end loop;
    return array(select s.lo from only pgbaton.span as s where s.lo = any (v_los) for update skip locked);
end;
$$;
