-- A finding for each queue with dead letters that block keys or are new, which they are for an hour, and for ten
-- queues with older ones. Counts up to 10,000 of a queue.
create or replace function pgbaton._find_dead_letters(at timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql stable
as $$
declare
    v_dead record;
    v_where text;
    v_finding pgbaton.finding;
    v_old_queues integer := 0;
begin
    for v_dead in
        select q.name, d.* from pgbaton.queue as q
        cross join lateral (
            select
                count(*) as jobs, max(s.changed_at) as last_at, count(s.held_key) as keys,
                count(*) filter (where s.changed_at > at - interval '1 hour') as new_jobs,
                min(s.changed_at) filter (where s.changed_at > at - interval '1 hour') as new_since,
                coalesce(max(s.lo) filter (where s.held_key is not null), (array_agg(s.lo))[1]) as job_id
            from (
                select n.lo, n.changed_at, n.held_key from only pgbaton.span as n
                where n.queue_id = q.id and n.state = 'failed' and not n.ready and n.run_at is null
                order by n.run_at desc, n.queue_id desc, n.changed_at desc, n.lo desc
                limit 10000
            ) as s
            having count(*) > 0
        ) as d
        where queue_ids is null or q.id = any (queue_ids)
        order by d.last_at desc, q.name
    loop
        v_old_queues := v_old_queues + (v_dead.keys + v_dead.new_jobs = 0)::integer;
        continue when v_dead.keys + v_dead.new_jobs = 0 and v_old_queues > 10;
        v_where := pgbaton._subject_text(v_dead.name);
        v_finding := pgbaton._finding(
            'old dead letters', v_dead.name, v_dead.last_at,
            format(
                '%s in %s, the newest from %s ago', pgbaton._count_text(v_dead.jobs, 'dead letter'), v_where,
                pgbaton._duration_text(at - v_dead.last_at)
            ),
            jsonb_build_object('job_id', v_dead.job_id), error => pgbaton._last_attempt_error(v_dead.job_id),
            advice => 'Retry or skip them, or set the queue''s dead_letter_retention.', action => 'failure_causes',
            arguments => jsonb_build_object('queue', v_dead.name), is_alert => v_dead.keys + v_dead.new_jobs > 0
        );
        if v_dead.keys > 0 then
            v_finding.kind := 'blocked keys';
            v_finding.since := pgbaton._first_failure(v_dead.job_id);
            v_finding.headline := format(
                '%s of %s %s blocked by a dead letter', pgbaton._count_text(v_dead.keys, 'key'), v_where,
                case v_dead.keys when 1 then 'is' else 'are each' end
            );
            v_finding.detail := format(
                'Job %s first failed %s ago.', v_dead.job_id, pgbaton._duration_text(at - v_finding.since)
            );
            v_finding.advice := 'Fix the cause and retry the job, or skip it.';
            v_finding.action := 'blocked_keys';
        elsif v_dead.new_jobs > 0 then
            v_finding.kind := 'dead letters';
            v_finding.severity := 'warning';
            v_finding.since := v_dead.new_since;
            v_finding.headline := format(
                '%s%s in %s in the last hour', case when v_dead.new_jobs = 10000 then 'At least ' end,
                pgbaton._count_text(v_dead.new_jobs, 'new dead letter'), v_where
            );
            v_finding.advice := 'Fix the cause and retry them, or skip them.';
        end if;
        return next v_finding;
    end loop;
end;
$$;
