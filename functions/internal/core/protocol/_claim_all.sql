-- The claim for a worker that has room for all jobs of these lanes, as have their limits, so that their order decides
-- nothing. Returns the leased spans in claim order, each of one job. Call it under READ COMMITTED.
-- sleeper: the worker and its filter. If it has no id, the claim ends the worker's registration.
-- whole_ids: the queues of which lane_ids has every lane with a job for the worker. Only these may have limits of their
-- own. jobs: how many it leased, always fewer than batch_size. Null if it does not apply; it has then changed no job or
-- turn. is_busy: another transaction has locked a job. is_short: it left out a job, whose key is paused or whose tenant
-- another claim holds.
create or replace function pgbaton._claim_all(
    sleeper pgbaton.sleeper, lane_ids integer[], whole_ids integer[], batch_size integer, lease interval,
    out spans pgbaton.span[], out jobs integer, out is_busy boolean, out is_short boolean
)
language plpgsql volatile
as $$
declare
    v_picked record := pgbaton._pick_all(sleeper, lane_ids, batch_size);
    v_permits pgbaton.permit[];
    v_tenants record;
    v_index integer;
    v_token bigint;
    v_at timestamptz;
begin
    if v_picked.jobs is null then
        return;
    elsif v_picked.limited_ids is not null then
        v_permits := pgbaton._admit_to_queues(
            sleeper, v_picked.limited_ids, whole_ids, coalesce(cardinality(v_picked.skipped_lane_ids), 0), batch_size
        );
        if v_permits is null then
            return;
        end if;
    end if;
    if v_picked.tenant_lanes is not null then
        v_tenants := pgbaton._admit_tenants(v_picked.tenant_lanes, v_picked.limited_ids, v_picked.skipped_lane_ids);
        if v_tenants.turns is null then
            return;
        elsif v_tenants.passed is not null then
            is_short := true;
            foreach v_index in array v_tenants.passed loop
                v_picked.plain_ids := nullif(array_remove(v_picked.plain_ids, v_picked.tenant_job_ids[v_index]), '{}');
                v_picked.keyed_ids := nullif(array_remove(v_picked.keyed_ids, v_picked.tenant_job_ids[v_index]), '{}');
                v_picked.jobs := v_picked.jobs - 1;
            end loop;
        end if;
    end if;
    is_busy := v_picked.skipped_lane_ids <> '{}';
    jobs := v_picked.jobs;
    if jobs = 0 then
        return;
    end if;
    v_token := pgbaton._begin_lease(case when sleeper.id is null then sleeper.worker_id end, v_picked.queue_ids, lease);
    v_at := pgbaton._now();  -- after the pick, hence after the previous job of each key finished
    lease := coalesce(lease, v_picked.lease);
    if v_picked.plain_ids is not null then
        spans := pgbaton._lease_spans(v_picked.plain_ids, null, null, sleeper.worker_id, v_token, v_at, lease);
    end if;
    if v_picked.keyed_ids is not null then
        if v_picked.has_repeated_key then  -- as in _pick_and_lease, a key with several holders must not start two jobs
            perform pgbaton._park_spans(v_picked.keyed_ids);
        end if;
        spans := spans || pgbaton._lease_in_place(v_picked.keyed_ids, sleeper.worker_id, v_token, v_at, lease, null);
        if cardinality(spans) is distinct from jobs then  -- a key is paused
            perform pgbaton._park_spans(v_picked.keyed_ids);
            jobs := coalesce(cardinality(spans), 0);
            is_short := true;
        end if;
    end if;
    if jobs > 1 then
        spans := (pgbaton._sort_claimed_spans(spans)).spans;
    end if;
    if v_permits <> '{}' then
        perform pgbaton._consume_permits(v_permits, spans, null, v_token, v_at);
    end if;
    if v_picked.tenant_lanes is not null then
        perform pgbaton._end_emptied_turns(v_tenants.turns, spans, v_tenants.is_simple and jobs = v_picked.jobs);
    end if;
    if pgbaton._has_dependencies_or_limits() and (v_picked.queue_ids <@ v_picked.limited_ids) is not true then
        perform pgbaton._require_limits_seen(spans, v_picked.limited_ids);
    end if;
end;
$$;
