-- Findings on the job types whose list has been filling since before the given time. queue_ids: null for all
-- queues.
create or replace function pgbaton._find_filling_lists(at timestamptz, before timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql volatile
as $$
begin
    if not pgbaton._has_list_workers(at) then
        return;
    end if;
    return query
    select z.*
    from (
        select q.name, l.job_type, min(w.since) as since, min(w.list_until) as list_until
        from pgbaton._waits_of_lanes(array(
            select n.id from pgbaton.queue as n where not n.is_paused and (queue_ids is null or n.id = any (queue_ids))
        ), at, before) as w
        cross join lateral (select n.name from pgbaton.queue as n where n.id = w.queue_id offset 0) as q
        cross join lateral (select n.job_type from pgbaton.lane as n where n.id = w.lane_id offset 0) as l
        where w.list_until is not null
        group by q.name, l.job_type
    ) as f
    cross join lateral pgbaton._finding(
        'list', f.name, f.since,
        format(
            'Jobs of %s have waited %s for a list to fill', pgbaton._subject_text(f.name, f.job_type),
            pgbaton._duration_text(at - f.since)
        ),
        jsonb_build_object('job_type', f.job_type),
        format('The max_wait of their handler ends in %s.', pgbaton._duration_text(f.list_until - at))
    ) as z
    order by f.since, f.name, f.job_type
    limit 5;
end;
$$;
