-- Why a job is not running, without _causes_upstream. A cause without a sentence is only for wait_causes.
--
-- Several things can hold a job at once: it waits for its key, its queue is at a limit, and the workers are busy. An
-- operator who learns of only one removes it, and meets the next. One who gets them all unordered cannot tell which
-- matters now. So the first row is the immediate reason, and the others say what would still hold the job after it.
-- Each _cause_* function returns null unless its rule applies; this one only puts them in order.
-- Raises PB002 or 22004.
create or replace function pgbaton._causes_of_job(job_id bigint)
returns setof pgbaton.cause
language plpgsql volatile
as $$
declare
    v_job constant pgbaton.job_info := pgbaton._job_info(job_id, 'operate');
    v_queue constant pgbaton.queue := pgbaton._require_queue((v_job).queue);
    v_span constant pgbaton.span := pgbaton._live_span(job_id);
    v_parent constant pgbaton.cause := case
        when v_job.state in ('pending', 'waiting') then pgbaton._cause_parent(job_id)
    end;
    v_event_floor constant bigint := pgbaton._event_floor();
    v_overlooked constant text := pgbaton._why_overlooked(job_id, v_event_floor);
    v_has_started constant boolean := v_job.state in ('active', 'cancelling', 'failed');
    v_sequences constant pgbaton.cause := pgbaton._cause_sequences(v_job, is_first => not v_has_started);
    v_expires_at constant timestamptz := (select j.expires_at from pgbaton.job as j where j.id = v_job.id);
    v_deadline constant pgbaton.cause := pgbaton._cause_deadline(v_job, v_span, v_expires_at);
    v_overload constant pgbaton.cause := pgbaton._cause_overload(v_job);
    v_held constant record := pgbaton._causes_held(v_job, v_queue, v_span);
    v_first pgbaton.cause;
    v_run_at timestamptz;
begin
    -- 1. The immediate reason is the first of these that applies.
    v_first := coalesce(
        -- No claim would return the job, whatever else changes.
        case when not v_has_started then v_sequences end,
        case when v_deadline.kind = 'missed deadline' then v_deadline end,
        case when v_overlooked is not null then pgbaton._cause(
            'overlooked', job_id, v_queue.name, format('Claims overlook job %s', job_id), v_overlooked,
            'Maintenance repairs this, so make sure that it runs every minute.',
            pgbaton._cause_action('run_maintenance', null, null)
        ) end,
        -- It waits for a parent, or has run, or it is not its turn.
        v_parent,
        case when v_held.holds[1] = 'silent worker' then
            pgbaton._cause_silent(job_id, v_span.worker_id, v_queue, v_span.claimed_at, v_span.lease_until)
        end,
        pgbaton._cause_of_state(v_job, v_queue, v_span, v_expires_at),
        case
            when v_job.state = 'waiting' then pgbaton._cause_key(v_job, v_queue)
            when 'key rate' = any (v_held.holds) then v_held.causes[1]
            else pgbaton._cause_not_yet(v_job, v_span)
        end,
        -- It could run, but for a limit or its workers.
        v_held.causes[1],
        -- Nothing holds it, so it has changed between the reads.
        pgbaton._cause(
            'next claim', job_id, v_queue.name, format('Job %s is about to become claimable', job_id),
            format('Job %s is about to become claimable.', job_id)
        )
    );
    if v_overload.kind is not null and v_first.kind = 'backoff' then
        v_first.advice := null;  -- it would suggest an early retry
    end if;
    return next v_first;

    -- 2. What else holds it now.
    if v_overload.kind is not null then
        return next v_overload;
    end if;
    for n in 1..cardinality(v_held.causes) loop
        continue when (v_held.causes[n]).sentence = v_first.sentence;
        return next v_held.sequels[n];
    end loop;
    if v_held.holds && '{queue rate,queue concurrency,busy workers}' then
        return query select c.* from pgbaton._causes_outranked(v_job, v_queue) as c;
    end if;
    if v_has_started and v_sequences.kind is not null then
        return next v_sequences;
    end if;

    -- 3. What it has yet to meet: a delay that outlasts its wait for a parent or key, and its deadline.
    if v_parent.kind is not null or v_job.state = 'waiting' then
        v_run_at := coalesce(
            nullif(v_span.run_at, 'infinity'),
            (select w.run_at from pgbaton.job_wait as w where w.child_id = v_job.id limit 1)
        );
    end if;
    if v_run_at > pgbaton._now() then
        return next pgbaton._cause(
            'delay', job_id, v_queue.name, format('Job %s is not due yet', job_id),
            format('It is also delayed until %s.', v_run_at), until => v_run_at
        );
    end if;
    if v_deadline.kind = 'deadline' then
        return next v_deadline;
    end if;
end;
$$;
