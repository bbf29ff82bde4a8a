-- Why a job is not running, without the causes of the jobs that it waits for. action: what the caller must have been
-- granted on its queue.
--
-- Several things can hold a job at once: it waits for its key, its queue is at a limit, and the workers are busy. An
-- operator who learns of only one removes it, and meets the next. One who gets them all unordered cannot tell which
-- matters now. So the first row is the immediate reason, and the others say what would still hold the job after it.
-- Raises PB002 or 22004.
create or replace function pgbaton._own_causes(job_id bigint, action text)
returns setof pgbaton.wait_cause
language plpgsql volatile
as $$
declare
    v_job constant pgbaton.job_info := pgbaton._job_info(job_id, action);
    v_queue constant pgbaton.queue := pgbaton._require_queue((v_job).queue);
    v_span constant pgbaton.span := pgbaton._live_span(job_id);
    v_parent constant pgbaton.wait_cause := case
        when v_job.state in ('pending', 'waiting') then pgbaton._cause_of_parent(job_id)
    end;
    v_event_floor constant bigint := pgbaton._event_floor();
    v_overlooked constant text := pgbaton._why_overlooked(job_id, v_event_floor);
    v_has_started constant boolean := v_job.state in ('active', 'cancelling', 'failed');
    v_expires_at constant timestamptz := (select j.expires_at from pgbaton.job as j where j.id = v_job.id);
    v_deadline constant pgbaton.wait_cause := pgbaton._cause_of_deadline(v_job, v_span, v_expires_at);
    v_sequences pgbaton.wait_cause;
    v_holds text[];
    v_held pgbaton.wait_cause[];
    v_first pgbaton.wait_cause;
    v_run_at timestamptz;
begin
    if v_job.finished_at is null and exists (select from pgbaton._sequences_behind()) then
        v_sequences := pgbaton._wait_cause(
            'sequences', job_id, v_queue.name, 'The sequences of the database are behind the stored jobs',
            'That stops claims and maintenance until they are repaired.',
            pgbaton._cause_action('repair_sequences', null, null)
        );
    end if;
    select array_agg(h.hold order by h.rank), array_agg(c order by h.rank) filter (where c.kind is not null)
    into v_holds, v_held
    from pgbaton._holds_of_jobs(array[job_id], array[v_span], pgbaton._now()) as h
    cross join lateral coalesce(
        pgbaton._cause_of_workers(v_job, v_span, h.hold, h.since, h.until, _own_causes.action),
        pgbaton._cause_of_limit(v_job, v_queue, h.hold, h.since, h.until)
    ) as c
    where v_span.lo is not null;

    -- 1. The immediate reason is the first of these that applies.
    v_first := coalesce(
        -- No claim would return the job, whatever else changes.
        case when not v_has_started then v_sequences end,
        case when v_deadline.kind = 'missed deadline' then v_deadline end,
        case when v_overlooked is not null then pgbaton._wait_cause(
            'overlooked', job_id, v_queue.name, v_overlooked,
            'Maintenance repairs this, so make sure that it runs every minute.',
            pgbaton._cause_action('run_maintenance', null, null)
        ) end,
        -- It waits for a parent, or has run, or it is not its turn.
        v_parent,
        case when v_holds[1] = 'silent worker' then pgbaton._cause_of_silence(job_id, v_span, v_queue.name) end,
        pgbaton._cause_of_status(v_job, v_span, v_expires_at),
        case when v_job.state = 'waiting' then pgbaton._cause_of_key(v_job, v_span) end,
        case when 'key rate' = any (v_holds) then v_held[1] end,
        pgbaton._cause_of_delay(v_job, v_span),
        (
            select c from pgbaton._pause_causes(job_id, v_span, v_queue.name) as c
            where c.kind = 'paused queue' or v_span.held_key is not null
            limit 1
        ),
        -- It could run, but for a limit or its workers.
        v_held[1],
        -- Nothing holds it, so it has changed between the reads.
        pgbaton._wait_cause('next claim', job_id, v_queue.name, format('Job %s is about to become claimable', job_id))
    );
    return next v_first;

    -- 2. What else holds it now.
    if v_job.state in ('retry', 'failed') and v_job.finished_at is null
        and pgbaton._is_overload(v_job.error_message)
    then
        return next pgbaton._wait_cause(
            'overload', job_id, v_queue.name, format('The %s of job %s points to an overloaded service', case
                when v_job.error_message = (select r.last_error from pgbaton.job_report as r where r.job_id = v_job.id)
                    then 'error'
                else 'snooze'
            end, job_id),
            'More attempts would make that worse. Give the queue a rate limit, or a lower one, before any early retry.',
            pgbaton._cause_action('set_queue_limits', v_queue.name, null, '{"rate_count": null, "rate_interval": null}')
        );
    end if;
    return query select c.* from unnest(v_held) as c where c.headline <> v_first.headline;
    if v_holds && '{queue rate,queue concurrency,busy workers}' then
        return query select c.* from pgbaton._rank_causes(v_job, v_span, v_queue) as c;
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
        return next pgbaton._wait_cause(
            'delay', job_id, v_queue.name, format('Job %s is not due yet', job_id), until => v_run_at
        );
    end if;
    if v_deadline.kind = 'deadline' then
        return next v_deadline;
    end if;
end;
$$;
