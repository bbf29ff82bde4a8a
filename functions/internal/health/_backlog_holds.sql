-- What holds the lanes of a queue whose first job has been claimable since before the given time: each hold, with the
-- queue or tenant that it concerns. Asks about the workers for the 20 oldest lanes that no limit holds. A concurrency
-- limit against which the jobs of a silent worker count is reported as that worker. Leaves out filling lists.
create or replace function pgbaton._backlog_holds(queue pgbaton.queue, at timestamptz, before timestamptz)
returns table (hold text, subject text)
language plpgsql volatile
as $$
declare
    v_lane pgbaton.lane;
    v_asked integer := 0;
    v_silent jsonb;
begin
    subject := format('"%s"', queue.name);
    select a.hold into hold from pgbaton._allowances(queue.id, '', at) as a where a.free = 0 limit 1;
    if found then
        if hold = 'queue concurrency' then
            v_silent := pgbaton._silent_workers(queue.id, at);
        end if;
        if v_silent ? '' then
            hold := 'silent worker';
            subject := format('"%s" (worker "%s")', queue.name, v_silent ->> '');
        end if;
        return next;
        return;
    end if;
    for v_lane in
        select l.* from pgbaton._lane_waits(queue, at, before) as w
        cross join lateral (select n.* from pgbaton.lane as n where n.id = w.lane_id offset 0) as l
        where w.since < before and w.list_until is null
        order by w.since
    loop
        select a.hold, format('"%s" (tenant "%s")', queue.name, v_lane.tenant) into hold, subject
        from pgbaton._allowances(queue.id, v_lane.tenant, at) as a
        where v_lane.tenant <> '' and a.free = 0;
        if not found then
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
        return next;
    end loop;
end;
$$;
