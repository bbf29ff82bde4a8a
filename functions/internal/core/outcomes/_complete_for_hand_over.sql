-- Completes running FIFO jobs and returns their spans. The caller must pass on their batons.
-- outcomes, job_ids and lease_tokens: the completions of report_and_claim, unchecked. results: null, or parallel to
-- job_ids. reported: the jobs of outcomes.
-- Never waits. Raises PB000 unless each is the valid completion of a job that is in one of queue_ids, not in one of
-- limited_ids, not locked and not in a key batch.
create or replace function pgbaton._complete_for_hand_over(
    outcomes jsonb, job_ids bigint[], lease_tokens bigint[], queue_ids integer[], limited_ids integer[],
    results jsonb[] default null, out spans pgbaton.span[], out reported bigint[]
)
language plpgsql volatile
as $$
declare
    v_outcome jsonb;
    v_span pgbaton.span;
begin
    reported := '{}';
    for v_index in 0 .. jsonb_array_length(outcomes) - 1 loop
        v_outcome := outcomes -> v_index;
        if v_outcome - '{job_id,lease_token,result}'::text[] not in ('{}', '{"outcome": "completed"}') then
            raise exception using errcode = 'PB000', message = 'an outcome is not a plain completion';
        end if;
        reported := reported || (v_outcome ->> 'job_id')::bigint;
        lease_tokens := lease_tokens || (v_outcome ->> 'lease_token')::bigint;
        results := coalesce(results, array_fill(null::jsonb, array[coalesce(cardinality(job_ids), 0)]));
        results := array_append(results, nullif(v_outcome -> 'result', 'null'));
    end loop;
    job_ids := job_ids || reported;
    -- Jobs of other kinds are common, so find them before writing. _may_hand_over has checked the first job's key.
    if cardinality(job_ids) > 1 or limited_ids is not null then
        perform from only pgbaton.span as s
        where s.lo = any (job_ids)
        having count(*) filter (
            where s.held_key is not null and s.policy is null and array_position(limited_ids, s.queue_id) is null
        ) = cardinality(job_ids);
        if not found then
            raise exception using errcode = 'PB000', message = 'a job holds no FIFO key, or its queue has limits';
        end if;
    end if;

    for v_span in
        with removed as (
            delete from only pgbaton.span as s
            where s.ctid = any (array(
                select h.ctid from only pgbaton.span as h where h.lo = any (job_ids) for update skip locked
            ))
            returning s.*
        ), history as (
            insert into pgbaton.job_history (
                lo, hi, claimed_at, started_at, finished_at, run_at, day, queue_id, lane_id, state, attempt,
                extra_attempts, worker_id
            )
            select
                r.lo, r.hi, r.claimed_at, r.started_at, pgbaton._now(), r.run_at, r.day, r.queue_id, r.lane_id,
                'completed', r.attempt, r.extra_attempts, r.worker_id
            from removed as r
        )
        select r.* from removed as r
    loop
        if v_span.state in ('active', 'cancelling') and v_span.held_key is not null and v_span.policy is null
            and v_span.lease_token = lease_tokens[array_position(job_ids, v_span.lo)]
            and v_span.lease_token < pgbaton._first_key_batch_token()
            and v_span.queue_id = any (queue_ids)
        then
            spans := spans || v_span;
        end if;
    end loop;
    if cardinality(spans) is distinct from cardinality(job_ids) then
        raise exception using errcode = 'PB000', message = 'a job is locked, or is not a running job of a FIFO key';
    end if;

    if pgbaton._has_dependencies_or_limits() then
        perform pgbaton._notify_dependents(spans, true);
    end if;
    if array_remove(results, null) <> '{}' then
        perform pgbaton._store_results(spans, job_ids, results);
    end if;
    if pgbaton._any_keeps_answers(spans) then
        perform pgbaton._record_answers(job_ids);
    end if;
end;
$$;
