-- Applies mixed outcomes, and returns the job, verdict and resulting state of each, in order. wakes: false if the
-- caller notifies the workers that wait for a slot of a limited queue.
create or replace function pgbaton._report_outcomes(
    outcomes jsonb, wakes boolean, out job_ids bigint[], out verdicts text[], out states pgbaton.job_state[]
)
language plpgsql volatile
as $$
declare
    v_group record;
    v_spans pgbaton.span[];
    v_row record;
    v_has_retries boolean;
    v_has_extras constant boolean := outcomes @? '$[*] ? (exists (@.pause) || exists (@.min_run_in)
        || exists (@.progress) || exists (@.current_stage) || exists (@.events_count))';
begin
    if v_has_extras then
        perform pgbaton._check_outcome_extras(outcomes);
        if outcomes @? '$[*].min_run_in' then
            outcomes := pgbaton._with_min_delays(outcomes);
        end if;
    end if;
    for v_group in select g.* from pgbaton._outcome_groups(outcomes) as g loop
        if v_group.lease_token is null then
            perform pgbaton._check_token(v_group.lease_token);
        end if;
        if job_ids is null then
            job_ids := v_group.job_ids;
            -- Several groups, or a key batch, take several steps: lock all of their spans first, in id order.
            if cardinality(job_ids) < jsonb_array_length(outcomes)
                or v_group.outcome <> 'completed' and v_group.lease_token >= pgbaton._first_key_batch_token()
            then
                select
                    array_agg(o.job_id),
                    pgbaton._lock_leased_spans(array_remove(array_agg(o.job_id), null), array_agg(o.lease_token))
                into job_ids, v_spans
                from jsonb_to_recordset(outcomes) as o (job_id bigint, lease_token bigint);
            end if;
            verdicts := array_fill('ok'::text, array[cardinality(job_ids)]);
            states := array_fill('completed'::pgbaton.job_state, array[cardinality(job_ids)]);
        end if;
        if v_group.outcome = 'completed' then
            v_spans := pgbaton._complete_batch(v_group.job_ids, v_group.lease_token, v_group.results, wakes);
            continue when v_spans is null or pgbaton._count_jobs(v_spans) = cardinality(v_group.job_ids);
        else
            v_has_retries := true;
            v_spans := pgbaton._apply_outcome(
                v_group.job_ids, v_group.lease_token, v_group.outcome, v_group.messages, v_group.stacks,
                v_group.retryable, v_group.run_in, outcomes
            );
        end if;
        for v_row in
            -- A failed job has a span of its own, so most need no call of _state_of.
            select v_group.ordinals[v.ordinal]::integer as ordinal, v.verdict, case when v.verdict <> 'not_found' then
                coalesce(
                    (select s.state from pgbaton.span as s where s.lo = v.job_id and s.hi = v.job_id),
                    pgbaton._state_of(v.job_id)
                )
            end as state
            from pgbaton._verdicts(v_group.job_ids, v_spans, v_group.lease_token) as v
            where v.verdict <> 'ok' or v_group.outcome <> 'completed'
        loop
            verdicts[v_row.ordinal] := v_row.verdict;
            states[v_row.ordinal] := v_row.state;
        end loop;
    end loop;
    if v_has_retries and outcomes @? '$[*].retry_group' then
        perform pgbaton._group_retries(outcomes, verdicts, states);
    end if;
    if v_has_extras then
        perform pgbaton._store_progress(outcomes, verdicts, states);
        if outcomes @? '$[*].pause' then
            perform pgbaton._apply_pauses(outcomes, verdicts);
        end if;
    end if;
end;
$$;
