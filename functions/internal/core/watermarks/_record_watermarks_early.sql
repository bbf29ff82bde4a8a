-- Records the horizons and time watermarks of _claim_maintenance for a call that writes before it claims. Call it while
-- the transaction has no id: they need an id that is assigned after the sequences and the clock were read, and later
-- that would take a subtransaction (_new_xid).
create or replace function pgbaton._record_watermarks_early(at timestamptz)
returns void
language plpgsql volatile
as $$
declare
    v_bounds record;
begin
    select b.due_from, b.leases_from, b.release_horizon, b.released_from, b.horizon, b.is_horizon_old into v_bounds
    from pgbaton._maintenance_bounds(at) as b;
    perform pgbaton._raise_event_floor(v_bounds.released_from);
    perform pgbaton._record_horizon(v_bounds.horizon, v_bounds.is_horizon_old, v_bounds.release_horizon, at);
    perform pg_current_xact_id();  -- _record_time_watermarks needs an id, and the caller is about to write anyway
    -- Due jobs and expired leases have not been handled yet, so the watermarks must stop at the first of each.
    perform pgbaton._record_time_watermarks(v_bounds.due_from, true, v_bounds.leases_from, true, at, false);
end;
$$;
