-- Shortens an idle worker's wait to the next sweep, if a long transaction could otherwise keep a job of its queues
-- waiting for the poll. Such a job may be behind a watermark. Or it is delayed, and not committed yet.
-- has_open_delays: from _has_open_delays, before the worker read its lanes.
create or replace function pgbaton._wait_for_sweep(
    queue_ids integer[], at timestamptz, wait interval, has_open_delays boolean
)
returns interval
language plpgsql volatile
as $$
declare
    v_until_sweep constant interval := greatest(
        (select pgbaton._from_micros(b.swept_at + 1) from pgbaton._scan_bounds() as b) + pgbaton._sweep_interval() - at,
        pgbaton._recheck_time()
    );
begin
    if wait <= v_until_sweep then
        return wait;
    end if;
    return case when has_open_delays or pgbaton._may_hide_jobs(queue_ids) then v_until_sweep else wait end;
end;
$$;
