-- Stores the detached spans of failed jobs for an immediate retry, with extra_attempts more attempts each.
-- A job whose key has continued without it must be passed alone: it takes the key if that is idle, and otherwise waits.
-- Raises PB006 if the queue's policy allows no further job of the key.
create or replace function pgbaton._retry_spans(spans pgbaton.span[], extra_attempts integer)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_span pgbaton.span;
    v_retried pgbaton.span[] := '{}';
    v_refused pgbaton.span[];
    v_ready_lanes integer[];
begin
    foreach v_span in array spans loop
        v_span.state := 'retry';
        if extra_attempts > 0 then
            v_span.extra_attempts := least(coalesce(v_span.extra_attempts, 0) + extra_attempts, 1000000000);
        elsif v_span.attempt > 0 then  -- otherwise 0 is the only sign that it was delivered; see first_deliveries
            v_span.extra_attempts := nullif(v_span.extra_attempts, 0);
        end if;
        v_span.run_at := v_now;
        v_span.changed_at := v_now;
        -- Takes the producers' lock of the key, as an enqueue does. Without it, a worker that finds no waiting job and
        -- a claim that finds the key held could both leave this job waiting.
        if v_span.key_position is not null and v_span.held_key is null
            and pgbaton._lock_key(v_span.queue_id, v_span.singleton_key)
        then
            v_span.held_key := v_span.singleton_key;
        end if;
        if v_span.key_position is null or v_span.held_key is not null then
            v_span.ready := true;
            v_span.position := nextval('pgbaton.position_seq');
        else
            -- In a FIFO queue it keeps its position and so runs next. Under other policies it goes last, as any retry.
            v_span.state := 'waiting';
            perform pgbaton._note_silent_producer(v_span.queue_id, v_now, true);
            if v_span.policy is not null then
                v_span.key_position := nextval('pgbaton.position_seq');
            end if;
        end if;
        v_span.slot := pgbaton._slot(
            v_span.policy, v_span.state, v_span.claimed_at, v_span.attempt, v_span.held_key, v_span.lo
        );
        v_retried := array_append(v_retried, v_span);
    end loop;
    -- An operator's retry outranks the deadline.
    update pgbaton.job as j set expires_at = null
    where j.id = any (array(select s.lo from unnest(spans) as s)) and j.expires_at is not null;
    v_refused := pgbaton._insert_spans(v_retried, may_be_refused => true);
    if cardinality(v_refused) > 0 then
        raise exception using
            errcode = 'PB006',
            message = format('another job of the same key now prevents the retry of job %s', v_refused[1].lo),
            hint = 'Wait until that job has finished.';
    end if;
    perform pgbaton._yield_to_retried(s.queue_id, s.singleton_key)
    from unnest(v_retried) as s
    where s.state = 'waiting';
    select array_agg(distinct s.lane_id) into v_ready_lanes from unnest(v_retried) as s where s.ready;
    if v_ready_lanes is not null then
        perform pgbaton._wake_lanes(v_ready_lanes, jobs => pgbaton._count_jobs(v_retried));
    end if;
end;
$$;
