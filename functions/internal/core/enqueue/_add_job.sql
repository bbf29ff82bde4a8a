-- Adds one validated job. Under the policies short, stately and exclusive, _queued_job must have found its key free. In
-- a fifo, singleton or stately queue the job gets the baton if its key is idle, and otherwise waits. Raises 22023
-- or 40001.
create or replace function pgbaton._add_job(
    job_id bigint, queue pgbaton.queue, lane_id integer, run_at timestamptz, payload jsonb,
    singleton_key text, options pgbaton.job_options, expires_at timestamptz default null
)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_is_due constant boolean := run_at is null or run_at <= v_now;
    v_needs_no_baton constant boolean := queue.policy in ('standard', 'short', 'exclusive');
    -- Only a FIFO job holds its key while it waits for its time.
    v_joins_key constant boolean := queue.policy = 'fifo' or (not v_needs_no_baton and v_is_due);
    v_key constant text := case when queue.policy = 'standard' then singleton_key else coalesce(singleton_key, '') end;
    v_sleepers_from constant bigint := pgbaton._floor_for_waking();
    v_is_head boolean := v_needs_no_baton;  -- no job of its key is ahead of it
    v_position bigint;
    v_span pgbaton.span;
begin
    -- The insert assigns the transaction id before a position is allocated: see _record_horizon.
    insert into pgbaton.job (id, created_at, day, lane_id, singleton_key, options, payload, expires_at)
    values (job_id, v_now, pgbaton._day(v_now), lane_id, singleton_key, options, payload, expires_at);
    if expires_at is not null then
        perform pgbaton._watch_deadlines(queue.id, array[job_id], array[expires_at]);
        if not v_is_due and run_at >= expires_at and not pgbaton._waits_for_parents(run_at) then
            perform pgbaton._refuse_late_jobs(1, expires_at);
        end if;
    end if;
    if v_joins_key then
        v_is_head := pgbaton._lock_key(queue.id, v_key, pgbaton._may_rejoin_keys(queue.policy, queue.is_reordered));
    elsif not v_needs_no_baton then
        perform pgbaton._lock_keys(queue.id, array[v_key]);  -- the job needs the baton lock once it is due
    end if;
    v_position := nextval('pgbaton.position_seq');
    v_span := pgbaton._make_span(
        lo => job_id, hi => job_id, lane_position => v_position,
        key_position => case when not v_needs_no_baton then v_position end, run_at => run_at,
        day => pgbaton._day(v_now), queue_id => queue.id, lane_id => lane_id,
        state => case when v_is_head or not v_joins_key then 'pending'::pgbaton.job_state else 'waiting' end,
        attempt => 0, ready => v_is_head and v_is_due, singleton_key => v_key,
        held_key => case when v_joins_key and v_is_head then v_key end,
        policy => case when queue.policy not in ('standard', 'fifo') then queue.policy end
    );
    v_span.slot := pgbaton._slot(v_span.policy, v_span.state, null, 0, v_span.held_key, job_id);
    if queue.policy = 'fifo' then
        insert into pgbaton.span select (v_span).*;
    -- _queued_job found the key free, so a conflict means that the snapshot was too old to see the other job.
    elsif cardinality(pgbaton._insert_spans(array[v_span], queue.policy in ('short', 'stately', 'exclusive'))) > 0 then
        raise exception using
            errcode = 'serialization_failure',
            message = format('key "%s" of queue "%s" was taken by a concurrent transaction', v_key, queue.name),
            hint = 'Run the transaction again.';
    end if;
    if pgbaton._is_tenant_lane(lane_id) and v_span.ready and queue.policy = 'fifo' then
        perform pgbaton._add_turns(array[lane_id]);
    end if;
    if (v_is_head or not v_joins_key)
        and exists (select from pgbaton.sleeper as s where s.id >= v_sleepers_from)
    then
        if pgbaton._wake_lanes(array[lane_id], case when not v_is_due then run_at end, may_announce => v_is_due) then
            return;
        end if;
    end if;
    if not (v_joins_key and v_is_due) then
        return;
    elsif pgbaton._note_silent_producer(queue.id, v_now, not v_is_head) then
        null;  -- a condition costs less than perform
    end if;
end;
$$;
