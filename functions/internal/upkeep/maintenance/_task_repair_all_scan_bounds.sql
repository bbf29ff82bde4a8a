-- The part of a full sweep that repairs scan bounds, including those of lanes and the proven watermarks.
create or replace function pgbaton._task_repair_all_scan_bounds(at timestamptz)
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._repair_scan_bounds(at, with_lanes => true);
    perform pgbaton._check_proven_watermarks();
    perform pgbaton._repair_tenant_watermarks(pgbaton._row_limit_in_time(5000));
end;
$$;
