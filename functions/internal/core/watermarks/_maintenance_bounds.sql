-- _scan_bounds, plus the arguments of _record_horizon: the newest horizon of positions, and whether it is more than
-- half a second old. Must stay inlinable, so pass no volatile argument.
create or replace function pgbaton._maintenance_bounds(at timestamptz)
returns table (
    due_from timestamptz, leases_from timestamptz, release_horizon bigint, released_from bigint, swept_at bigint,
    horizon bigint, is_horizon_old boolean
)
language sql stable
rows 1
as $$
    select
        b.due_from, b.leases_from, b.release_horizon, b.released_from, b.swept_at, coalesce(h.value, 0),
        coalesce(h.recorded_at < at - interval '0.5 seconds', true)
    from pgbaton._scan_bounds() as b
    left join (select w.value, w.recorded_at from pgbaton._newest_watermark('horizon', 0) as w) as h on true
$$;
