-- Locks the permits for the jobs of _pick_all, if the limits of their queues admit them all and no waiting worker has a
-- job there. Otherwise null. From then on no limit of these queues or their tenants can change.
-- limited_ids: from _pick_all. skipped: how many jobs it skipped. They may come first, so they must have room too.
-- The other arguments are those of _claim_all.
create or replace function pgbaton._admit_to_queues(
    sleeper pgbaton.sleeper, limited_ids integer[], whole_ids integer[], skipped integer, batch_size integer
)
returns pgbaton.permit[]
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_id integer;
    v_limit record;
    v_queue_ids integer[] := '{}';  -- those with limits of their own
    v_shared record;
    v_jobs integer;
    v_open record;
    v_admitted record;
    v_permits pgbaton.permit[] := '{}';
begin
    foreach v_id in array limited_ids loop
        if not pg_try_advisory_xact_lock_shared(pgbaton._advisory_class('queue limits'), v_id) then
            return null;
        end if;
    end loop;
    for v_limit in select l.queue_id, l.kind from pgbaton.queue_limit as l where l.queue_id = any (limited_ids) loop
        if v_limit.kind not in ('running', 'rate', 'burst') or (v_limit.queue_id = any (whole_ids)) is not true then
            return null;
        end if;
        v_queue_ids := array_remove(v_queue_ids, v_limit.queue_id) || v_limit.queue_id;
    end loop;
    if v_queue_ids = '{}' then
        return v_permits;
    elsif pgbaton._has_timed_pauses_or_tenant_limits() then
        -- A tenant that may go on has a right to the limit, but is not back in its ring yet.
        if pgbaton._first_deferred_turn(v_now - pgbaton._sweep_interval(), v_now) is not null then
            return null;
        end if;
    end if;
    v_shared := pgbaton._yield_to_sleepers(
        sleeper.worker_id, v_queue_ids, row(null, null, sleeper.job_types, sleeper.types_by_queue, sleeper.tags),
        batch_size
    );
    if v_shared.yielded is not null or v_shared.wanted is not null then
        return null;
    end if;
    foreach v_id in array v_queue_ids loop
        v_jobs := cardinality(array_positions(limited_ids, v_id));
        v_open := pgbaton._queues_with_capacity(array[v_id], array[v_id], v_jobs + skipped);
        if v_open.open_ids = '{}' then
            return null;
        elsif v_jobs + skipped > 1 then
            perform from unnest(v_open.free) as p group by p.kind having sum(p.units - p.used) < v_jobs + skipped;
            if found then
                return null;
            end if;
        end if;
        v_admitted := pgbaton._acquire_permits(v_id, v_jobs, 0, v_open.free, v_jobs + skipped, v_permits);
        if v_admitted.admitted < v_jobs then
            return null;
        end if;
        v_permits := v_admitted.permits;
    end loop;
    return v_permits;
end;
$$;
