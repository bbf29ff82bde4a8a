-- Fast path for completing the first job of a span under this token, as when a worker completes its jobs one by one. It
-- does the work of _detach_jobs and _archive in fewer statements, because for one job a statement costs more to start
-- than to run. Returns false if it does not apply. wakes: see _release_capacity.
-- is_idle: the worker expects few jobs, so the job's key most likely ends here. Pass it only under READ COMMITTED.
create or replace function pgbaton._complete_one_job(
    job_id bigint, lease_token bigint, wakes boolean default true, is_idle boolean default false,
    result jsonb default null
)
returns boolean
language plpgsql volatile
as $$
declare
    v_results constant jsonb[] := case when result is not null then array[result] end;
    v_span pgbaton.span;
begin
    -- Checked before locking, so that a queue-restricted caller cannot block other queues' jobs.
    if pgbaton._allowed_queues('work') is not null
        or lease_token >= pgbaton._first_key_batch_token() and pgbaton._has_key_batches(lease_token)
    then
        return false;
    end if;
    -- Not "=" for the token, which would let the planner read all spans of the claim through its index.
    delete from pgbaton.leased_span as s
    where s.lo = job_id and s.hi = job_id and s.lease_token is not distinct from _complete_one_job.lease_token
    returning s.* into v_span;
    if not found and not is_idle then  -- an idle worker's span rarely has several jobs
        update pgbaton.leased_span as s set lo = s.lo + 1
        where s.lo = job_id and s.hi > job_id and s.lease_token is not distinct from _complete_one_job.lease_token
        returning s.* into v_span;
    end if;
    if not found then
        if not is_idle and pgbaton._complete_fifo(array[job_id], array[lease_token], v_results) is not null then
            return true;
        end if;
        delete from only pgbaton.span as s
        where s.lo = job_id and s.hi = job_id and s.lease_token is not distinct from _complete_one_job.lease_token
            and s.state in ('active', 'cancelling')
        returning s.* into v_span;
    end if;
    if not found then
        return false;
    end if;
    v_span.lo := job_id;
    v_span.hi := job_id;
    insert into pgbaton.job_history (
        lo, hi, claimed_at, started_at, finished_at, run_at, day, queue_id, lane_id, state, attempt, extra_attempts,
        worker_id
    )
    values (
        v_span.lo, v_span.lo, v_span.claimed_at, v_span.started_at, pgbaton._now(), v_span.run_at, v_span.day,
        v_span.queue_id, v_span.lane_id, 'completed', v_span.attempt, v_span.extra_attempts, v_span.worker_id
    );
    if result is not null then
        perform pgbaton._store_results(array[v_span], array[job_id], v_results);
    end if;
    if pgbaton._keeps_answers(v_span.queue_id) then
        perform pgbaton._record_answers(array[job_id]);
    end if;
    if v_span.held_key is not null then
        if not (is_idle and pgbaton._is_key_finished(v_span.queue_id, v_span.held_key)) then
            perform pgbaton._pass_batons_of(array[v_span]);
        end if;
    end if;
    if pgbaton._has_dependencies_or_limits() then
        if exists (select from pgbaton.queue as q where q.id = v_span.queue_id and q.is_limited) then
            -- _release_capacity for a single job.
            if pgbaton._is_key_limit_slot(v_span.slot) then
                perform pgbaton._release_key_slots(array[v_span]);
            end if;
            if pgbaton._is_tenant_lane(v_span.lane_id) then
                if pgbaton._free_tenant_slots(array[v_span.lane_id], is_idle)
                    and not exists (select from pgbaton.queue_limit as l where l.queue_id = v_span.queue_id)
                then
                    lock table pgbaton.span in row exclusive mode;  -- for _is_seen_by_all, as in _wake_limited
                    wakes := false;
                end if;
            end if;
            if wakes then
                perform pgbaton._wake_limited(array[v_span.queue_id], 1);
            end if;
        end if;
        -- Few jobs have dependents, so check before paying for the call.
        if not pgbaton._is_read_committed()
            or exists (select from pgbaton.job_wait as w where w.parent_id = v_span.lo)
        then
            perform pgbaton._notify_dependents(array[v_span], true);
        end if;
    end if;
    return true;
end;
$$;
