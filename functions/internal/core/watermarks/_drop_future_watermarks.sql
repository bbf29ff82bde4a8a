-- Deletes the time watermarks that were recorded more than ten seconds after at, which means that the clock was set
-- back. Until the clock caught up, they would hide due jobs and expired leases and postpone sweeps. If the step was
-- more than a minute, it records a watermark of kind clock for _repair_clock.
create or replace function pgbaton._drop_future_watermarks(at timestamptz)
returns void
language plpgsql volatile
as $$
declare
    v_latest timestamptz;
begin
    with gone as (
        delete from pgbaton.watermark as w
        where w.ctid = any (array(
            select f.ctid from pgbaton.watermark as f
            -- The condition on value bounds the index scan, which then skips the dead rows of older watermarks.
            where f.kind = any (array['due', 'lease', 'sweep', 'maintenance', 'clock'])
                and f.lane_id = any (array[0, 1]) and f.value > pgbaton._micros(at)
                and f.recorded_at > at + interval '10 seconds'
            for update skip locked
        ))
        returning w.recorded_at
    )
    select max(g.recorded_at) into v_latest from gone as g;
    if v_latest > at + interval '1 minute' then
        delete from pgbaton.watermark as w
        where w.ctid = any (array(
            select o.ctid from pgbaton.watermark as o where o.kind = 'clock' for update skip locked
        ));
        insert into pgbaton.watermark (kind, lane_id, value, below_xid, recorded_at)
        values ('clock', 0, pgbaton._micros(v_latest), pg_current_xact_id(), at);
    end if;
end;
$$;
