-- Adds one validated job. Under the policies short, stately and exclusive, _queued_job must have found its key free. In
-- a fifo, singleton or stately queue the job gets the baton if its key is idle, and otherwise waits. Raises 22023
-- or 40001.
-- job_type, tags: those of the lane, which is read if they are omitted.
-- Each transaction prepares again every expression that it reaches, so rare cases stand in branches of their own.
create or replace function pgbaton._add_job(
    job_id bigint, queue pgbaton.queue, lane_id integer, run_at timestamptz, payload jsonb,
    singleton_key text, options pgbaton.job_options, expires_at timestamptz default null,
    job_type text default null, tags text[] default null
)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_day constant date := pgbaton._day(v_now);
    v_is_due constant boolean := run_at is null or run_at <= v_now;
    v_is_waiting boolean;  -- behind another job; null if it has not joined the line of a key
    v_position bigint;
    v_sleepers_from bigint;
    v_sleepers pgbaton.sleeper[];
begin
    -- The insert assigns the transaction id before a position is allocated: see _record_horizon.
    insert into pgbaton.job (id, created_at, day, lane_id, singleton_key, options, payload, expires_at)
    values (job_id, v_now, v_day, lane_id, singleton_key, options, payload, expires_at);
    if expires_at is not null then
        perform pgbaton._watch_deadlines(queue.id, array[job_id], array[expires_at]);
        if not v_is_due and run_at >= expires_at and not pgbaton._waits_for_parents(run_at) then
            perform pgbaton._refuse_late_jobs(1, expires_at);
        end if;
    end if;

    if queue.policy = 'standard' and v_is_due then
        insert into pgbaton.ready_span (lo, hi, position, run_at, day, queue_id, lane_id, state, ready, singleton_key)
        values (
            job_id, job_id, nextval('pgbaton.position_seq'), run_at, v_day, queue.id, lane_id, 'pending', true,
            singleton_key
        );
    elsif queue.policy = 'fifo' then  -- only a FIFO job holds its key while it waits for its time
        singleton_key := coalesce(singleton_key, '');
        v_is_waiting := not pgbaton._lock_key(
            queue.id, singleton_key, pgbaton._may_rejoin_keys('fifo', queue.is_reordered)
        );
        v_position := nextval('pgbaton.position_seq');
        insert into pgbaton.span (
            lo, hi, position, key_position, run_at, day, queue_id, lane_id, state, slot, ready, singleton_key, held_key
        )
        values (
            job_id, job_id, v_position, v_position, run_at, v_day, queue.id, lane_id,
            case when v_is_waiting then 'waiting'::pgbaton.job_state else 'pending' end,
            case when not v_is_waiting then pgbaton._slot(null, 'pending', null, 0, '', job_id) end,
            v_is_due and not v_is_waiting, singleton_key, case when not v_is_waiting then singleton_key end
        );
    else
        v_is_waiting := pgbaton._insert_job_span(job_id, queue, lane_id, run_at, v_is_due, v_day, singleton_key);
    end if;

    if v_is_due and v_is_waiting is not true then
        if pgbaton._is_tenant_lane(lane_id) then
            perform pgbaton._add_turns(array[lane_id]);
        end if;
        if tags is null then
            select l.job_type, l.tags into job_type, tags from pgbaton.lane as l where l.id = _add_job.lane_id;
        end if;
        -- After the write: see _is_seen_by_all. With the labels at hand, this costs less than _wake_lanes.
        v_sleepers_from := pgbaton._floor_for_waking();
        v_sleepers := array(
            select s from pgbaton.sleeper as s
            where s.id >= v_sleepers_from and (s.queue_ids is null or queue.id = any (s.queue_ids))
                and pgbaton._lane_matches(
                    queue.id, _add_job.job_type, _add_job.tags, s.job_types, s.types_by_queue, s.tags
                )
        );
        if cardinality(v_sleepers) > 0 then
            -- A condition costs less than perform, which starts an executor.
            if pgbaton._notify_sleepers(v_sleepers, 1, null, false, lane_id) is not null then
                return;
            end if;
        end if;
    elsif not v_is_due then
        if v_is_waiting is not true then
            perform pgbaton._wake_lanes(array[lane_id], run_at);
        end if;
        return;
    end if;
    if v_is_waiting is null then
        return;
    elsif pgbaton._note_silent_producer(queue.id, v_now, v_is_waiting) then
        null;
    end if;
end;
$$;
