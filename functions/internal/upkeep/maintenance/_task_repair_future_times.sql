-- The part of a sweep that lets claims go on after the clock was set back. _repair_clock does the rest.
create or replace function pgbaton._task_repair_future_times(at timestamptz)
returns void
language plpgsql volatile
as $$
begin
    if pgbaton._has_timed_pauses_or_tenant_limits() then
        perform pgbaton._repair_future_pauses_and_starts(pgbaton._row_limit_in_time(10000))
        from pgbaton._newest_watermark('sweep', 0) as w
        where w.recorded_at > pgbaton._now();
    end if;
    perform pgbaton._drop_future_watermarks(at);
end;
$$;
