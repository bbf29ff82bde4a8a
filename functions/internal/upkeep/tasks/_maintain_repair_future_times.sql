-- Lets claims go on after the clock was set back; repair_clock does the rest. It repairs the first pauses and starts of
-- tenants, and deletes the time watermarks that were recorded more than ten seconds after at. Until the clock caught
-- up, those would hide due jobs and expired leases and postpone sweeps. If the clock went back by more than a minute,
-- it records a watermark of kind clock for repair_clock.
create or replace function pgbaton._maintain_repair_future_times(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
declare
    v_latest timestamptz;
begin
    if pgbaton._has_timed_pauses_or_tenant_limits() then
        perform pgbaton._repair_future_pauses_and_starts(pgbaton._row_limit_in_time(10000))
        from pgbaton._newest_watermark('sweep', 0) as w
        where w.recorded_at > pgbaton._now();
    end if;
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
    return jsonb '{}';
end;
$$;
