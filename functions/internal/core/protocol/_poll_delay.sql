-- How long a worker should wait before it claims: 0 if a job is claimable, otherwise until the next due time, lease
-- expiry or rate refill, and at most max_wait. is_overdue: that time has already passed, so maintenance may make a job
-- claimable. is_busy: the wait is short, because a job may become claimable without a notification; otherwise null.
-- are_empty: the caller has just found that these queues have neither a claimable job nor a turn.
-- queue_lease: their common lease, if the caller knows it.
create or replace function pgbaton._poll_delay(
    worker_id text, queues pgbaton.queue_set, filter pgbaton.worker_filter, at timestamptz, max_wait interval,
    are_empty boolean default false, queue_lease interval default null, out wait interval, out is_overdue boolean,
    out is_busy boolean
)
language plpgsql volatile
as $$
declare
    v_cohort constant bigint := case when pgbaton._has_cohorts() then pgbaton._awaited_cohort(worker_id) end;
    v_open_ids integer[] := queues.ids;
    v_next timestamptz;
    v_event_floor bigint;
begin
    if not are_empty and (v_cohort < 0) is not true then
        if queues.limited_ids is not null then
            v_open_ids := (pgbaton._queues_with_capacity(queues.ids, queues.limited_ids)).open_ids;
        end if;
        if pgbaton._has_ready_job(v_open_ids, queues.plain_ids, filter, v_cohort) then
            wait := '0';
            is_overdue := false;
            return;
        end if;
    end if;
    -- A lease taken from now on expires no sooner than this, or notifies idle workers.
    if queue_lease is null then
        select min(q.lease) into queue_lease from pgbaton.queue as q where q.id = any (queues.ids);
    end if;
    wait := least(max_wait, queue_lease);
    v_next := pgbaton._next_due_time(queues.ids, pgbaton._add_interval(at, wait));
    if pgbaton._has_timed_pauses_or_tenant_limits() then
        v_next := least(v_next, pgbaton._next_tenant_start(
            queues.ids, case when not are_empty then v_open_ids end, filter, at, pgbaton._add_interval(at, wait)
        ));
    end if;
    if cardinality(v_open_ids) < cardinality(queues.ids) then
        v_next := least(v_next, (
            select min(pgbaton._next_start(u.id, at))
            from (select unnest(queues.ids) except select unnest(v_open_ids) offset 0) as u (id)
            -- Held tenants too: the end of their rate or pause is read only once the queue is open.
            where (pgbaton._ready_lanes(array[u.id], queues.plain_ids, filter)).ids is not null
        ));
    end if;
    is_overdue := coalesce(v_next <= at, false);
    if v_next > at then
        wait := least(wait, v_next - at);
    end if;
    if not is_overdue and v_cohort is null then  -- no notification says that the worker is free for the next cohort
        v_event_floor := pgbaton._event_floor();  -- _wait_for_sweep covers the events below it
        if v_event_floor is null then
            return;
        elsif not exists (
            select from pgbaton.baton_release as r where r.id >= v_event_floor and r.queue_id + 0 = any (queues.ids)
        ) then
            return;
        end if;
    end if;
    wait := least(wait, pgbaton._recheck_time());
    is_busy := true;
end;
$$;
