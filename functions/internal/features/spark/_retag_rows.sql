-- Replaces the tag of map_rows on live jobs of a queue, and returns how many jobs that were.
-- tag: the new one. Null appends ":aside" to each job's own, which then still names its version.
-- Raises PB003 (a job is running under another version) or PB010.
create or replace function pgbaton._retag_rows(queue pgbaton.queue, job_ids bigint[], tag text)
returns bigint
language plpgsql volatile
as $$
declare
    v_spans constant pgbaton.span[] := pgbaton._detach_jobs(job_ids, enum_range(null::pgbaton.job_state));
    v_lane record;
    v_old_tag text;
    v_old_lanes integer[];
    v_new_lanes integer[];
begin
    for v_lane in
        select l.id, l.priority, l.job_type, l.tags, s.lease_until
        from (select u.lane_id, max(u.lease_until) as lease_until from unnest(v_spans) as u group by u.lane_id) as s
        cross join lateral (select n.* from pgbaton.lane as n where n.id = s.lane_id offset 0) as l
        order by l.id
    loop
        v_old_tag := (select min(t.tag) from unnest(v_lane.tags) as t (tag) where starts_with(t.tag, 'map_rows:'));
        if v_lane.lease_until > pgbaton._now() and left(v_old_tag, 25) <> left(tag, 25) then
            raise exception using
                errcode = 'PB003',
                message = format('rows of queue "%s" are running with another handler or version', queue.name),
                hint = format(
                    'Repeat the call when the other one has ended. If that has crashed, its leases end at %s.',
                    date_trunc('second', v_lane.lease_until)
                );
        end if;
        queue.has_tenants := pgbaton._is_tenant_lane(v_lane.id);  -- as when the jobs were enqueued
        v_old_lanes := v_old_lanes || v_lane.id;
        v_new_lanes := v_new_lanes || pgbaton._lane_id(
            queue, v_lane.priority, v_lane.job_type,
            array_remove(v_lane.tags, v_old_tag) || coalesce(tag, replace(v_old_tag, ':aside', '') || ':aside')
        );
    end loop;
    if v_old_lanes is null then
        return 0;
    end if;
    -- Slices, since an array that was built in a loop is packed again for each search.
    perform pgbaton._change_lanes(v_spans, v_old_lanes[:], v_new_lanes[:]);
    return pgbaton._count_jobs(v_spans);
end;
$$;
