-- Archives detached, never claimed jobs, and adds their replacements with the same positions and batons, due at their
-- _replacement_time. A wait for a list that has begun goes on. The arrays share their subscripts, and a null span skips
-- its request. The after of a request names the predecessors that it must wait for. Raises 22023.
create or replace function pgbaton._inherit_positions(
    queue pgbaton.queue, replaced pgbaton.span[], job_ids bigint[], requests pgbaton.enqueue_request[],
    expires_ats timestamptz[], expires_ins interval[]
)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_day constant date := pgbaton._day(v_now);
    v_old record;
    v_request pgbaton.enqueue_request;
    v_span pgbaton.span;
    v_run_at timestamptz;
    v_expires_at timestamptz;
    v_is_due boolean;
    v_nos integer[];
    v_sinces timestamptz[];
    v_ids bigint[];
    v_old_spans pgbaton.span[];
    v_spans pgbaton.span[];
    v_run_ats timestamptz[];
    v_expires_ats timestamptz[];
    v_waiting_ids bigint[];
    v_waits jsonb[];
    v_competing_ids bigint[];  -- have become due, and must compete for the baton
    v_relaned pgbaton.span[];  -- may be below the watermark of their new lane
begin
    for v_old in
        select
            (s.ordinality + array_lower(replaced, 1) - 1)::integer as no, j.created_at, j.waits_since,
            case
                -- Dependencies are not inherited, but the due time stored with them is.
                when pgbaton._waits_for_parents(s.run_at)
                    then (select w.run_at from pgbaton.job_wait as w where w.child_id = s.lo limit 1)
                else s.run_at
            end as run_at
        from unnest(replaced) with ordinality as s
        cross join lateral (select n.created_at, n.waits_since from pgbaton.job as n where n.id = s.lo offset 0) as j
    loop
        v_request := requests[v_old.no];
        v_span := replaced[v_old.no];
        v_run_at := pgbaton._replacement_time(
            v_request.run_at, v_request.debounce, v_request.max_wait, v_old.run_at,
            coalesce(v_old.waits_since, v_old.created_at), v_now
        );
        v_expires_at := pgbaton._expiry_time(expires_ats[v_old.no], expires_ins[v_old.no], v_run_at);
        if v_run_at > v_now and v_run_at >= v_expires_at then
            perform pgbaton._refuse_late_jobs(1, v_expires_at);
        end if;
        if v_request.after is not null then
            v_waiting_ids := array_append(v_waiting_ids, job_ids[v_old.no]);
            v_waits := array_append(v_waits, pgbaton._make_wait(v_request.after, 'supersede', v_run_at));
            v_run_at := 'infinity';
        end if;
        v_is_due := v_run_at <= v_now;
        v_span.held_key := null;  -- so that archiving does not pass the baton on
        v_old_spans := array_append(v_old_spans, v_span);

        v_span := replaced[v_old.no];
        v_span.changed_at := coalesce(
            pgbaton._inherited_list_start(v_span, v_old.created_at, v_old.waits_since, v_now),
            case when v_span.state = 'pending' and v_is_due then v_now end  -- its delay ends
        );
        v_span.lo := job_ids[v_old.no];
        v_span.hi := v_span.lo;
        v_span.day := v_day;
        v_span.singleton_key := coalesce(v_request.singleton_key, case when v_span.policy is not null then '' end);
        if v_span.lane_id <> v_request.lane_id then
            v_span.lane_id := v_request.lane_id;
            if v_span.ready and v_is_due then
                v_relaned := array_append(v_relaned, v_span);
            end if;
        end if;
        if v_is_due and not v_span.ready and v_span.state = 'pending' and v_span.policy in ('singleton', 'stately') then
            v_competing_ids := array_append(v_competing_ids, v_span.lo);
        end if;
        v_ids := array_append(v_ids, v_span.lo);
        v_spans := array_append(v_spans, v_span);
        v_run_ats := array_append(v_run_ats, v_run_at);
        v_nos := array_append(v_nos, v_old.no);
        v_sinces := array_append(v_sinces, coalesce(v_old.waits_since, v_old.created_at));
        v_expires_ats := array_append(v_expires_ats, v_expires_at);
    end loop;

    insert into pgbaton.job (id, created_at, day, lane_id, singleton_key, options, payload, waits_since, expires_at)
    select
        u.id, v_now, v_day, (requests[u.no]).lane_id, (requests[u.no]).singleton_key, (requests[u.no]).options,
        (requests[u.no]).payload, u.since, u.expires_at
    from (select unnest(v_ids), unnest(v_nos), unnest(v_sinces), unnest(v_expires_ats))
        as u (id, no, since, expires_at);
    if array_remove(v_expires_ats, null) <> '{}' then
        perform pgbaton._watch_deadlines(queue.id, v_ids, v_expires_ats);
    end if;
    perform pgbaton._archive_as_replaced(v_old_spans, v_ids);
    perform pgbaton._reschedule_spans(v_spans, null, v_run_ats);
    if v_waits is not null then
        perform pgbaton._insert_waits(queue.id, v_waiting_ids, v_waits);
    end if;
    if v_competing_ids is not null then
        perform pgbaton._make_due(v_now, v_now, 1, only_lo => i.id) from unnest(v_competing_ids) as i (id);
    end if;
    if v_relaned is not null then
        insert into pgbaton.rewind (lane_id, position) select s.lane_id, s.position from unnest(v_relaned) as s;
    end if;
end;
$$;
