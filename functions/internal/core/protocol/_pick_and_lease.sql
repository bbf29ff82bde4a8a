-- The core of every claim: picks up to batch_size jobs, and leases them under one token. Returns their spans in no
-- particular order, or null.
--
-- No process runs in the background to make due jobs claimable, and a locked job may still turn out to be paused. So a
-- claim is not one statement, but three steps: maintain, pick, lease. Most claims make one pass over them. The loop
-- starts again for three reasons:
-- - The pick found nothing, and maintenance or an event may release a job. That is tried once.
-- - Tenants take turns, so one pass serves only some of them. v_passed then lists the lanes that have nothing more.
-- - A picked job belongs to a paused key. It is parked, and another is picked instead.
--
-- queues: from _queues_to_claim. token_base is added to the token: _first_key_batch_token() for a claim with key
-- batches, otherwise 0.
-- lanes: from _look_for_work, if it has just found work in these queues. The claim then repeats neither its
-- maintenance nor its reading.
create or replace function pgbaton._pick_and_lease(
    worker_id text, queues pgbaton.queue_set, filter pgbaton.worker_filter, batch_size integer, lease interval,
    token_base bigint, lanes pgbaton.lanes default null
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_is_last_try boolean := lanes.lane_ids is not null;
    v_runs_maintenance boolean := not (v_is_last_try or pgbaton._maintained_recently(v_now));
    v_has_parked boolean := false;
    -- Above READ COMMITTED, the snapshot may hide a timed pause, which is checked for at the end. _event_floor is never
    -- null at those levels, so this is set only beside maintenance and events, and most other claims skip the test.
    v_may_miss_pauses boolean;
    v_picked record;
    v_keyed record;
    v_token bigint;
    v_at timestamptz;
    v_new pgbaton.span[];  -- leased in this pass
    v_spans pgbaton.span[];  -- leased in all passes
    v_leased bigint;
    v_full_los bigint[];
    v_passed integer[];
    v_yielded integer[];
    v_wanted integer[];
begin
    -- When a tenant's rate has refilled, all its lanes must be back in their rings before one of them can use it up.
    if queues.limited_ids is not null and not (v_runs_maintenance or v_is_last_try) then
        v_runs_maintenance := pgbaton._has_timed_pauses_or_tenant_limits()
            and pgbaton._first_deferred_turn(v_now - interval '0.1 seconds', v_now) is not null;
    end if;
    loop
        -- 1. Make jobs claimable, and leave a shared limit to workers whose jobs come first. Not between tenants.
        if v_passed is null then
            if v_runs_maintenance then
                perform pgbaton._claim_maintenance(pgbaton._now());
                v_may_miss_pauses := pgbaton._has_timed_pauses_or_tenant_limits() and not pgbaton._is_read_committed();
            elsif pgbaton._event_floor() is not null and lanes.lane_ids is null then
                perform pgbaton._process_events();
                v_may_miss_pauses := pgbaton._has_timed_pauses_or_tenant_limits() and not pgbaton._is_read_committed();
            end if;
            if queues.limited_ids is not null then
                select y.yielded, y.wanted into v_yielded, v_wanted
                from pgbaton._yield_to_sleepers(worker_id, queues.limited_ids, filter, batch_size) as y;
            end if;
        end if;

        -- 2. Pick, which locks the jobs.
        if pgbaton._has_solo_jobs() then
            batch_size := least(batch_size, pgbaton._solo_limit(worker_id));
            exit when batch_size = 0;
        end if;
        v_picked := pgbaton._pick_jobs(worker_id, queues, filter, batch_size, v_passed, v_yielded, lanes);
        if coalesce(v_picked.jobs, 0) = 0 then
            if v_picked.turns is not null then
                perform pgbaton._end_turns(v_picked.turns);
            end if;
            v_passed := v_picked.passed;
            continue when v_passed is not null;  -- other tenants may have jobs
            exit when v_is_last_try or v_picked.jobs is null;  -- null: every queue is at its limit
            if v_runs_maintenance then
                exit when pgbaton._event_floor() is null;
                v_runs_maintenance := false;  -- the events that it left may release a key
            else
                v_runs_maintenance := true;  -- a job may have become due
            end if;
            v_is_last_try := true;
            continue;
        end if;

        -- 3. Lease them. _lease_keyed refuses the jobs of paused keys.
        v_token := coalesce(v_token, token_base + pgbaton._begin_lease(worker_id, queues.ids, lease));
        v_at := pgbaton._now();  -- after the pick, hence after the previous job of each key finished
        v_new := pgbaton._lease_spans(
            v_picked.plain_last_ids, v_picked.mergeable_ids, v_picked.cut_span, worker_id, v_token, v_at,
            coalesce(lease, queues.lease), v_picked.cut_spans
        );
        if cardinality(v_picked.keyed_first_ids) > 0 then
            if v_picked.has_repeated_key then
                perform pgbaton._park_spans(v_picked.keyed_first_ids);
            end if;
            v_keyed := pgbaton._lease_keyed(
                v_picked.keyed_first_ids, queues.limited_ids, worker_id, v_token, v_at, coalesce(lease, queues.lease)
            );
            v_new := v_new || v_keyed.spans;
            v_full_los := v_full_los || v_keyed.full_los;
        end if;
        if v_picked.permits is not null then
            perform pgbaton._consume_permits(v_picked.permits, v_new, v_spans, v_token, v_at);
        end if;
        v_spans := v_spans || v_new;
        exit when v_picked.turns is null and v_picked.passed is null
            and (v_picked.keyed_first_ids is null or cardinality(v_new) = v_picked.jobs);  -- the usual end

        -- 4. Park the jobs that were refused, and go on for what is missing.
        v_leased := pgbaton._count_jobs(v_new);
        batch_size := batch_size - v_leased;
        if v_leased < v_picked.jobs then
            v_has_parked := true;
            perform pgbaton._park_spans(v_picked.keyed_first_ids);
        end if;
        if v_picked.turns is not null or v_picked.passed is not null then
            if v_picked.turns is not null then
                if queues.limited_ids is not null then
                    perform pgbaton._record_tenant_starts(v_picked.turns, v_new);
                end if;
                perform pgbaton._end_turns(v_picked.turns);
            end if;
            v_passed := v_picked.passed;
            exit when batch_size = 0 or v_passed is null;
            v_is_last_try := true;
        else
            exit when v_leased = v_picked.jobs;
            lanes := null;
            -- In a limited queue, a key of these jobs may have a claimable job again, and a claim takes one of a key.
            if queues.limited_ids is not null and v_spans is not null then
                queues.ids := array(
                    select i.id from unnest(queues.ids) as i (id)
                    where i.id <> all (queues.limited_ids)
                        or i.id <> all (array(select s.queue_id from unnest(v_spans) as s))
                );
            end if;
        end if;
    end loop;

    -- 5. Check what an old snapshot may have hidden, and pass on what is left of the limits.
    if v_spans is not null and (v_may_miss_pauses or pgbaton._has_dependencies_or_limits()) then
        perform pgbaton._require_limits_seen(v_spans, queues.limited_ids);
        if v_may_miss_pauses then
            perform pgbaton._require_timed_pauses_seen(v_spans);
        end if;
    end if;
    if v_spans is not null and queues.limited_ids is not null then
        -- Last, so that a claim takes one job of a key.
        perform pgbaton._share_keys(v_spans, v_full_los, v_has_parked);
        perform pgbaton._wake_for_rate(queues.limited_ids);
    end if;
    -- Others may have been left asleep while the capacity was offered to this worker, but only if it has jobs here.
    if v_wanted is not null then
        if v_spans is not null or pgbaton._has_ready_job(queues.ids, queues.plain_ids, filter) then
            perform pgbaton._pass_on_capacity(v_wanted);
        end if;
    end if;
    return v_spans;
end;
$$;
