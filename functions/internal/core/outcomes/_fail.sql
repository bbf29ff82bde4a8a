-- Fails the current attempt of each job in the detached spans. A job runs again after retry_in or, if that is null,
-- after its _retry_delay. It fails permanently if it is not retryable or has no attempt left.
-- job_ids, messages, stacks: parallel arrays that must name every job of the spans. The first mention of a job counts.
create or replace function pgbaton._fail(
    spans pgbaton.span[], job_ids bigint[], messages text[], retryable boolean, retry_in interval,
    stacks text[] default null
)
returns void
language plpgsql volatile
as $$
declare
    v_sleeper_floor constant bigint := pgbaton._floor_for_waking();
    v_now constant timestamptz := pgbaton._now();
    v_freeing_keys pgbaton.span[];
    v_next_spans pgbaton.span[];
    v_refused pgbaton.span[];
    v_waiting_queue_ids integer[];
    v_waiting_keys text[];
    v_ready_lanes integer[];
    v_later_lanes integer[];
    v_next_at timestamptz;
begin
    if exists (select from unnest(spans) as s where s.held_key is not null and s.policy is null) then
        -- Keeps update_queue from changing on_exhausted, which decides below whether the key is blocked.
        perform from pgbaton.queue as q where q.id in (select s.queue_id from unnest(spans) as s)
        order by q.id
        for share;
    end if;
    with decided as materialized (
        select
            j.*, pgbaton._truncate_text(m.message, 1048576) as message, pgbaton._truncate_text(m.stack, 65536) as stack,
            case
                when retryable and not j.is_spent
                    then pgbaton._add_interval(
                        v_now, coalesce(retry_in, pgbaton._retry_delay((j.span).attempt, j.options, j.queue))
                    )
            end as retry_at
        from pgbaton._jobs_of(spans) as j
        inner join (
            select distinct on (i.id) i.id, i.message, i.stack
            from unnest(job_ids, messages, stacks) with ordinality as i (id, message, stack, ordinal)
            order by i.id, i.ordinal
        ) as m on m.id = j.job_id
    ), failing as materialized (
        -- A span with a held key and no policy is of a FIFO queue, and only such a job keeps its key. Under other
        -- policies, a retry waits in the line of its key again.
        select
            j.*,
            (j.span).policy is null and (j.retry_at is not null or (j.queue).on_exhausted = 'block') as keeps_key,
            coalesce(
                j.retry_at <= v_now and ((j.span).policy is null or (j.span).held_key is null) and not l.lacks_baton,
                false
            ) as is_ready,
            l.lacks_baton and coalesce(j.retry_at <= v_now or (j.span).policy is null and j.retry_at is not null, false)
            as must_wait
        from decided as j
        -- The job ran without the baton, because of key_limit or because set_fifo_mode was called while it ran.
        cross join lateral (
            select
                (j.span).key_position is not null and (j.span).held_key is null as lacks_baton
        ) as l
    ), next_spans as materialized (
        select pgbaton._make_span(
            lo => f.job_id, hi => f.job_id,
            lane_position => case when f.is_ready then nextval('pgbaton.position_seq')
                else (f.span).position + (f.job_id - (f.span).hi) end,
            key_position => (f.span).key_position, lease_token => null, lease_until => null,
            claimed_at => (f.span).claimed_at, started_at => (f.span).started_at, run_at => f.retry_at,
            changed_at => v_now, day => (f.span).day, queue_id => (f.span).queue_id, lane_id => (f.span).lane_id,
            state => n.state, attempt => (f.span).attempt, extra_attempts => (f.span).extra_attempts,
            slot => pgbaton._slot(
                (f.span).policy, n.state, (f.span).claimed_at, (f.span).attempt, n.held_key, f.job_id
            ),
            ready => f.is_ready, singleton_key => (f.span).singleton_key, held_key => n.held_key,
            worker_id => (f.span).worker_id, policy => (f.span).policy
        ) as span
        from failing as f
        cross join lateral (
            select
                case
                    when f.retry_at is null then 'failed'::pgbaton.job_state
                    when f.must_wait then 'waiting'
                    else 'retry'
                end as state,
                case when f.keeps_key then (f.span).held_key end as held_key
            offset 0
        ) as n
    ), logged as (
        insert into pgbaton.job_error (job_id, failed_at, day, attempt, worker_id, message, claimed_at, stack)
        select
            f.job_id, v_now, (f.span).day, (f.span).attempt, (f.span).worker_id, f.message, (f.span).claimed_at,
            nullif(f.stack, '')
        from failing as f
    ), reported as (
        -- The same as _record_errors, whose separate statement would cost fail_job about 3% more instructions.
        insert into pgbaton.job_report as r (job_id, last_retry_at, day, retry_count, last_error)
        select
            f.job_id, case when f.retry_at is not null then v_now end, (f.span).day,
            (f.retry_at is not null)::integer, f.message
        from failing as f
        on conflict on constraint job_report_pkey do update
        set last_retry_at = coalesce(excluded.last_retry_at, r.last_retry_at),
            retry_count = r.retry_count + excluded.retry_count,
            last_error = excluded.last_error, snooze_message = null
    ), undelivered as (
        insert into pgbaton.kv (key, queue_id, value, updated_at)
        select distinct on (k.key, (f.span).queue_id) k.key, (f.span).queue_id, f.payload, v_now
        from failing as f
        cross join lateral jsonb_array_elements((f.options).keys_if_undelivered) as p (path)
        cross join lateral (select array(select jsonb_array_elements_text(p.path)) as key) as k
        where f.retry_at is null
        order by k.key, (f.span).queue_id, f.job_id desc
        on conflict on constraint kv_pkey do update
        set value = excluded.value, updated_at = excluded.updated_at
    )
    select
        array_agg(f.span) filter (where not f.keeps_key),
        array_agg((f.span).queue_id) filter (where f.must_wait),
        array_agg((f.span).singleton_key) filter (where f.must_wait),
        array_agg(distinct (f.span).lane_id) filter (where f.is_ready),
        -- Includes jobs that are due now but need a baton; the next claim makes those claimable.
        array_agg(distinct (f.span).lane_id) filter (where not f.is_ready and f.retry_at is not null),
        min(f.retry_at) filter (where not f.is_ready),
        (select array_agg(b.span) from next_spans as b)
    into v_freeing_keys, v_waiting_queue_ids, v_waiting_keys, v_ready_lanes, v_later_lanes, v_next_at, v_next_spans
    from failing as f;
    -- In a stately queue, another job may have taken the key's retry slot since _jobs_of checked. This job then fails
    -- permanently.
    v_refused := pgbaton._insert_spans(v_next_spans, may_be_refused => true);
    if cardinality(v_refused) > 0 then
        insert into pgbaton.span (
            lo, hi, position, key_position, claimed_at, started_at, changed_at, day, queue_id, lane_id, state, attempt,
            extra_attempts, ready, singleton_key, worker_id, policy
        )
        select
            s.lo, s.hi, s.position, s.key_position, s.claimed_at, s.started_at, v_now, s.day, s.queue_id, s.lane_id,
            'failed', s.attempt, s.extra_attempts, false, s.singleton_key, s.worker_id, s.policy
        from unnest(v_refused) as s;
        update pgbaton.job_report as r set retry_count = r.retry_count - 1
        from unnest(v_refused) as s
        where r.job_id = s.lo;
    end if;

    if v_ready_lanes is not null and exists (select from pgbaton.sleeper as s where s.id >= v_sleeper_floor) then
        perform pgbaton._wake_lanes(v_ready_lanes, jobs => pgbaton._count_jobs(spans), may_announce => true);
    end if;
    if v_later_lanes is not null and exists (select from pgbaton.sleeper as s where s.id >= v_sleeper_floor) then
        perform pgbaton._wake_lanes(v_later_lanes, v_next_at);
    end if;
    if v_freeing_keys is not null then
        perform pgbaton._pass_batons_of(v_freeing_keys);
    end if;
    if v_waiting_keys is not null then
        perform pgbaton._add_key_events(v_waiting_queue_ids, v_waiting_keys);
    end if;
    if pgbaton._has_dependencies_or_limits() then
        perform pgbaton._release_capacity(spans);
        perform pgbaton._notify_dependents(spans, false);
    end if;
end;
$$;
