-- _claim_maintenance for a call that has yet to store its outcomes, and so must neither lock nor recover jobs. It
-- records only watermarks, as _record_watermarks_early does. Returns true if that was all there is to do; otherwise
-- maintenance stays due, and the claim runs it after the outcomes.
create or replace function pgbaton._claim_maintenance_if_idle(at timestamptz)
returns boolean
language plpgsql volatile
as $$
declare
    v_began_before constant boolean := pg_current_xact_id_if_assigned() is not null;
    v_due record;
begin
    select d.* into v_due from pgbaton._due_maintenance(at) as d;
    perform pgbaton._raise_event_floor(v_due.released_from);
    perform pgbaton._record_horizon(v_due.horizon, v_due.is_horizon_old, v_due.release_horizon, at);
    if pgbaton._has_timed_pauses_or_tenant_limits() and not v_due.has_due then
        v_due.has_due := pgbaton._first_deferred_turn(v_due.due_from, at) is not null;
    end if;
    perform pg_current_xact_id();  -- _record_time_watermarks needs an id, and the caller is about to write anyway
    perform pgbaton._record_time_watermarks(
        v_due.due_from, v_due.has_due, v_due.leases_from, v_due.has_ended, at, v_began_before
    );
    if v_due.has_due or v_due.has_released or v_due.has_ended or v_due.is_sweep_due then
        return false;
    end if;
    if v_due.release_horizon >= v_due.released_from + 16 then
        perform pgbaton._record_event_watermark(v_due.released_from, at);
    end if;
    perform set_config('pgbaton.tended_at', pgbaton._micros(at)::text, false);
    return true;
end;
$$;
