-- The bounded maintenance that claims do: makes due jobs claimable, processes events, recovers expired leases, and
-- every ten seconds runs _sweep. A session that claims continuously runs it ten times a second. Failures go to
-- health().
create or replace function pgbaton._claim_maintenance(at timestamptz)
returns void
language plpgsql volatile
as $$
declare
    v_began_before constant boolean := pg_current_xact_id_if_assigned() is not null;
    v_due_from timestamptz;
    v_leases_from timestamptz;
    v_has_released boolean;
    v_has_due boolean;
    v_has_ended boolean;
    v_horizon bigint;
    v_is_horizon_old boolean;
    v_release_horizon bigint;
    v_released_from bigint;
    v_is_sweep_due boolean;
    v_failed jsonb := jsonb '{}';
begin
    perform set_config('pgbaton.tended_at', pgbaton._micros(at)::text, false);
    -- One statement, because starting a second would cost more than these reads.
    select d.* into v_due_from, v_leases_from, v_horizon, v_is_horizon_old, v_release_horizon, v_released_from,
        v_is_sweep_due, v_has_released, v_has_due, v_has_ended
    from pgbaton._due_maintenance(at) as d;
    perform pgbaton._raise_event_floor(v_released_from);
    perform pgbaton._record_horizon(v_horizon, v_is_horizon_old, v_release_horizon, at);

    if pgbaton._has_timed_pauses_or_tenant_limits() and not v_has_due then
        v_has_due := pgbaton._first_deferred_turn(v_due_from, at) is not null;
    end if;
    if v_has_due then
        v_failed := coalesce(pgbaton._run_or_defer(
            'make_jobs_due', at, v_due_from, least(200, pgbaton._row_limit_in_time(10000))
        ) -> 'failed', '{}');
    end if;
    if v_has_released or v_has_due then
        v_failed := v_failed || coalesce(
            pgbaton._run_or_defer('process_events', at, first_event_id => v_released_from) -> 'failed', '{}'
        );
    end if;
    if v_release_horizon >= v_released_from + 16 then
        perform pgbaton._record_event_watermark(v_released_from, at);
    end if;
    if v_has_ended then
        v_failed := v_failed || coalesce(pgbaton._run_or_defer(
            'recover_leases', at, v_leases_from, least(100, pgbaton._row_limit_in_time(1000))
        ) -> 'failed', '{}');
    end if;
    if v_is_sweep_due then
        perform pgbaton._sweep();
    end if;
    if v_failed <> '{}' then
        perform pgbaton._try_task('record_failures', at, v_failed);
    end if;
    perform pgbaton._record_time_watermarks(v_due_from, v_has_due, v_leases_from, v_has_ended, at, v_began_before);
end;
$$;
