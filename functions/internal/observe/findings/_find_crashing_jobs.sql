-- A finding for each queue with a job that has lost three leases, the last one lately, and is still going to run.
-- Examines the latest 1,000 losses of each queue.
create or replace function pgbaton._find_crashing_jobs(at timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql volatile
as $$
begin
    if not pgbaton._has_cohorts() then
        return;
    end if;
    return query
    select f.*
    from (
        select distinct on (q.id)
            q.name, s.lane_id, j.job_id, a.*, count(*) over (partition by q.id, a.losses) as equals
        from pgbaton.queue as q
        cross join lateral (
            select distinct l.job_id
            from (
                select n.job_id from pgbaton.lost_attempt as n
                where n.queue_id = q.id and n.lost_at > at - least(greatest('1 hour', 2 * q.lease), '1000 years')
                order by n.queue_id desc, n.lost_at desc
                limit 1000
            ) as l
            where exists (
                select from pgbaton.suspect_job as u where u.job_id = l.job_id and u.cohort is not null offset 0
            )
        ) as j
        cross join lateral (
            select count(*) as losses, min(n.lost_at) as since, max(n.lost_at) as last_at
            from (select o.lost_at from pgbaton.lost_attempt as o where o.job_id = j.job_id offset 0) as n
            having count(*) >= 3
        ) as a
        cross join lateral pgbaton._live_span(j.job_id) as s
        where s.state not in ('failed', 'cancelling') and (queue_ids is null or q.id = any (queue_ids))
        order by q.id, a.losses desc, j.job_id
    ) as c
    cross join lateral (select n.job_type from pgbaton.lane as n where n.id = c.lane_id offset 0) as l
    cross join lateral pgbaton._finding(
        'lost leases', c.name, c.since,
        format(
            'Job %s of %s has lost its lease %s times, and may be killing its workers', c.job_id,
            pgbaton._subject_text(c.name, l.job_type), c.losses
        ),
        jsonb_build_object('job_id', c.job_id, 'job_type', l.job_type),
        format('The last loss was %s ago.', pgbaton._duration_text(at - c.last_at)),
        'Cancel it, unless its workers died for another reason. The queue''s max_lost_leases would make it a dead '
        'letter.',
        case c.equals when 1 then 'cancel_jobs' else 'get_job' end,
        case c.equals
            when 1 then jsonb_build_object('job_ids', array[c.job_id]) else jsonb_build_object('job_id', c.job_id)
        end,
        cause => case when c.equals > 1 then format(
            '%s jobs have lost as many. They are being separated, so the next loss narrows it down.', c.equals
        ) end,
        is_alert => true
    ) as f;
end;
$$;
