-- Shortens an idle worker's wait to the next sweep, if a long transaction could otherwise keep a job of its queues
-- waiting for the poll. Such a job may be behind a watermark. Or its producer may not notify this worker.
-- may_miss_jobs: there may be such a producer. Find that out before the worker reads its lanes.
create or replace function pgbaton._wait_for_sweep(
    queue_ids integer[], at timestamptz, wait interval, may_miss_jobs boolean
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
    return case when may_miss_jobs or pgbaton._may_hide_jobs(queue_ids) then v_until_sweep else wait end;
end;
$$;
