-- What holds the lanes of a queue whose first job has been claimable since before the given time: each hold, with the
-- queue or tenant that it concerns. Asks about the workers for the 20 oldest lanes that no limit holds, and for the 20
-- oldest under one. A limit is reported as the silent worker whose jobs count against it, or as the lane's workers if
-- they miss its starts. Leaves out filling lists.
create or replace function pgbaton._backlog_holds(queue pgbaton.queue, at timestamptz, before timestamptz)
returns table (hold text, subject text)
language plpgsql volatile
as $$
declare
    v_queue_hold constant text := (
        select a.hold from pgbaton._allowances(queue.id, '', at) as a where a.free = 0 limit 1
    );
    v_lane pgbaton.lane;
    v_asked integer := 0;
    v_asked_at_limit integer := 0;
    v_worker_hold text;
    v_silent jsonb;
begin
    if v_queue_hold = 'queue concurrency' then
        v_silent := pgbaton._silent_workers(queue.id, at);
    end if;
    if v_silent ? '' then
        return query select 'silent worker', format('"%s" (worker "%s")', queue.name, v_silent ->> '');
        return;
    elsif v_queue_hold = 'queue pause' then
        return query select v_queue_hold, format('"%s"', queue.name);
        return;
    end if;
    for v_lane in
        select l.* from pgbaton._lane_waits(queue, at, before) as w
        cross join lateral (select n.* from pgbaton.lane as n where n.id = w.lane_id offset 0) as l
        where w.since < before and w.list_until is null
        order by w.since
    loop
        if v_queue_hold is not null then
            hold := v_queue_hold;
            subject := format('"%s"', queue.name);
        else
            select a.hold, format('"%s" (tenant "%s")', queue.name, v_lane.tenant) into hold, subject
            from pgbaton._allowances(queue.id, v_lane.tenant, at) as a
            where v_lane.tenant <> '' and a.free = 0;
        end if;
        if hold is null then
            v_asked := v_asked + 1;
            continue when v_asked > 20;
            hold := pgbaton._worker_hold(v_lane, at);
            subject := format('"%s"', queue.name) || case
                when hold in ('other jobs', 'list') then format(' (job type "%s")', v_lane.job_type) else ''
            end;
        elsif hold = 'tenant concurrency' then
            v_silent := coalesce(v_silent, pgbaton._silent_workers(queue.id, at));
            if v_silent ? v_lane.tenant then
                hold := 'silent worker';
                subject := format(
                    '"%s" (tenant "%s", worker "%s")', queue.name, v_lane.tenant, v_silent ->> v_lane.tenant
                );
            end if;
        end if;
        if hold ~ ' (rate|concurrency)$' and v_asked_at_limit < 20 then
            v_asked_at_limit := v_asked_at_limit + 1;
            v_worker_hold := pgbaton._worker_hold_at_limit(
                v_lane, case when v_queue_hold is null then v_lane.tenant else '' end, at
            );
            if v_worker_hold is not null then
                hold := v_worker_hold;
                subject := format('"%s" (job type "%s")', queue.name, v_lane.job_type);
            end if;
        end if;
        return next;
        exit when v_queue_hold is not null and v_asked_at_limit = 20;
    end loop;
end;
$$;
