-- Findings on the schedules whose run waits, or was left out, for a job that has had their key since before the given
-- time, and the paused ones that began to miss runs in the week before it.
create or replace function pgbaton._find_skipped_runs(before timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql volatile
as $$
begin
    return query
    select z.*
    from pgbaton.schedule as s
    cross join lateral (select n.name from pgbaton.queue as n where n.id = s.queue_id offset 0) as q
    cross join lateral (
        select n.id, n.created_at from pgbaton.job as n
        where n.id = case when s.held_run_at = s.next_run_at then (
            select k.lo from only pgbaton.span as k
            where k.queue_id = s.queue_id and k.singleton_key = coalesce(s.singleton_key, s.name) and k.slot in (-1, 0)
            order by k.slot
            limit 1
        ) else s.last_job_id end
        offset 0
    ) as j
    cross join lateral pgbaton._finding(
        'skipped runs', q.name, j.created_at,
        format(
            'The runs of schedule %s %s while job %s has their key', pgbaton._quoted(s.name),
            case when s.held_run_at = s.next_run_at then 'wait' else 'are left out' end, j.id
        ),
        jsonb_build_object('schedule', s.name, 'job_id', j.id),
        advice => 'Find out why that job has not finished. If it is unrelated, give the two different keys.',
        action => 'why_not_running', arguments => jsonb_build_object('job_id', j.id)
    ) as z
    where not s.is_paused and (queue_ids is null or s.queue_id = any (queue_ids)) and case
        when s.held_run_at = s.next_run_at then least(j.created_at, s.next_run_at) < before
        -- A job that a run has enqueued is no older than that run.
        when j.created_at < least(before, s.last_run_at) then (pgbaton._live_span(s.last_job_id)).state <> 'failed'
    end
    order by j.created_at, s.name
    limit 5;

    return query
    select z.*
    from pgbaton.schedule as s
    cross join lateral (select n.name from pgbaton.queue as n where n.id = s.queue_id offset 0) as q
    cross join lateral pgbaton._finding(
        'paused schedule', q.name, s.next_run_at,
        format('Schedule %s is disabled, and misses its runs', pgbaton._quoted(s.name)),
        jsonb_build_object('schedule', s.name), advice => 'Enable it if it should run.', action => 'list_schedules'
    ) as z
    where s.is_paused and s.next_run_at between before - interval '7 days' and before
        and (queue_ids is null or s.queue_id = any (queue_ids))
    order by s.next_run_at desc, s.name
    limit 5;
end;
$$;
