-- _maintenance_bounds, and which work _claim_maintenance has, apart from deferred turns. Must stay inlinable, so pass
-- no volatile argument.
create or replace function pgbaton._due_maintenance(at timestamptz)
returns table (
    due_from timestamptz, leases_from timestamptz, horizon bigint, is_horizon_old boolean, release_horizon bigint,
    released_from bigint, is_sweep_due boolean, has_released boolean, has_due boolean, has_ended boolean
)
language sql stable
rows 1
as $$
    select
        w.due_from, w.leases_from, w.horizon, w.is_horizon_old, w.release_horizon, w.released_from,
        w.swept_at not between
            pgbaton._micros(at - pgbaton._sweep_interval()) and pgbaton._micros(at + pgbaton._sweep_interval()),
        exists (select from pgbaton.baton_release as r where r.id >= w.released_from offset 0),
        exists (
            select from only pgbaton.span as s
            where not s.ready and s.state in ('pending', 'retry', 'unknown_retry')
                and s.run_at >= w.due_from and s.run_at <= at
            offset 0
        ),
        exists (
            select from pgbaton.held_span as s
            where s.state in ('active', 'cancelling')
                and s.lease_until >= w.leases_from and s.lease_until < at
            offset 0
        )
    from pgbaton._maintenance_bounds(at) as w
$$;
