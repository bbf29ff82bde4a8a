-- The highest watermark of each kind that maintenance needs: where the scans for due jobs, expired leases and events
-- start, the release horizon, and the time of the last sweep in microseconds. Must stay inlinable, so that only the
-- columns that a caller selects are looked up.
create or replace function pgbaton._scan_bounds()
returns table (
    due_from timestamptz, leases_from timestamptz, release_horizon bigint, released_from bigint, swept_at bigint
)
language sql stable
rows 1
as $$
    select
        pgbaton._from_micros(coalesce((select w.value from pgbaton._newest_watermark('due', 0) as w), 0)),
        pgbaton._from_micros(coalesce((select w.value from pgbaton._newest_watermark('lease', 0) as w), 0)),
        coalesce((select w.value from pgbaton._newest_watermark('release_horizon', 0) as w), 0),
        coalesce((select w.value from pgbaton._newest_watermark('released', 0) as w), 0),
        coalesce((select w.value from pgbaton._newest_watermark('sweep', 0) as w), 0)
    offset 0
$$;
