-- Archives a detached, never claimed job, and adds its replacement with the same position and baton. The new job is due
-- at its own run_at, or else when the replaced one was. With debounce it is due that long from now, but at most
-- max_wait after the first job in the chain of replacements was enqueued. A wait for a list that has begun goes on.
-- request.after: the _predecessors that it must wait for.
create or replace function pgbaton._inherit_position(
    replaced pgbaton.span, job_id bigint, request pgbaton.enqueue_request, expires_at timestamptz default null,
    expires_in interval default null
)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_since timestamptz;
    v_list_start timestamptz;
    v_inherited_at constant timestamptz := case
        when replaced.run_at < 'infinity' then replaced.run_at
        -- The replaced job had dependencies. They are not inherited, but the due time stored with them is.
        when pgbaton._waits_for_parents(replaced.run_at) then (
            select w.run_at from pgbaton.job_wait as w where w.child_id = replaced.lo limit 1
        )
    end;
    v_run_at timestamptz;
    v_span pgbaton.span := replaced;
begin
    select
        coalesce(j.waits_since, j.created_at),
        pgbaton._inherited_list_start(replaced, j.created_at, j.waits_since, v_now)
    into v_since, v_list_start
    from pgbaton.job as j where j.id = replaced.lo;
    -- Never in the past: the scan for due jobs has already covered earlier times.
    v_run_at := greatest(v_now, case
        when request.debounce is null then coalesce(request.run_at, v_inherited_at)
        else least(pgbaton._add_interval(v_now, request.debounce), pgbaton._add_interval(v_since, request.max_wait))
    end);
    expires_at := pgbaton._expiry_time(expires_at, expires_in, v_run_at);
    insert into pgbaton.job (id, created_at, day, lane_id, singleton_key, options, payload, waits_since, expires_at)
    values (
        job_id, v_now, pgbaton._day(v_now), request.lane_id, request.singleton_key, request.options, request.payload,
        v_since, expires_at
    );
    if expires_at is not null then
        perform pgbaton._watch_deadlines(replaced.queue_id, array[job_id], array[expires_at]);
        if v_run_at > v_now and v_run_at >= expires_at then
            perform pgbaton._refuse_late_jobs(1, expires_at);
        end if;
    end if;
    v_span.held_key := null;  -- so that archiving does not pass the baton on
    perform pgbaton._archive_replaced(array[v_span], job_id);
    v_span.held_key := replaced.held_key;
    v_span.lo := job_id;
    v_span.hi := job_id;
    v_span.day := pgbaton._day(v_now);
    v_span.lane_id := request.lane_id;
    v_span.singleton_key := coalesce(request.singleton_key, case when replaced.policy is not null then '' end);
    v_span.changed_at := coalesce(v_list_start, case
        when replaced.state = 'pending' and request.after is null and v_run_at <= v_now then v_now  -- its delay ends
    end);
    if request.after is not null then
        perform pgbaton._reschedule_spans(array[v_span], 'infinity');
        perform pgbaton._insert_waits(
            replaced.queue_id, array[job_id], array[pgbaton._make_wait(request.after, 'supersede', v_run_at)]
        );
        return;
    end if;
    perform pgbaton._reschedule_spans(array[v_span], v_run_at);
    if v_run_at <= v_now and not replaced.ready and replaced.state = 'pending'
        and replaced.policy in ('singleton', 'stately')
    then
        perform pgbaton._make_due(v_run_at, v_run_at, 1, only_lo => job_id);  -- it now competes for the baton
    end if;
    if request.lane_id <> replaced.lane_id and replaced.ready and v_run_at <= v_now then
        insert into pgbaton.rewind (lane_id, position)
        values (request.lane_id, replaced.position);  -- it may be below the new lane's watermark
    end if;
end;
$$;
