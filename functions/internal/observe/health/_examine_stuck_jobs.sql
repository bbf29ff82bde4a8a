-- The checks of health() that summarize _stuck_jobs. queue_ids: null for all queues.
create or replace function pgbaton._examine_stuck_jobs(queue_ids integer[])
returns table (check_name text, is_warn boolean, is_bad boolean, detail text, findings pgbaton.finding[])
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_stuck record;
begin
    with stuck as materialized (select s.* from pgbaton._stuck_jobs(queue_ids) as s),
    dead as (
        select
            s.queue_id, count(*) as jobs, bool_or(s.holds_key) as blocks_key,
            count(*) filter (where s.holds_key) as keys, max(s.job_id) filter (where s.holds_key) as holder_id
        from stuck as s
        where s.cause = 'failed'
        group by s.queue_id
    )
    select
        (select count(*) from dead) as failed_queues,
        array(
            select pgbaton._describe_dead_letters(d.queue_id, d.jobs, v_now) from dead as d
            cross join lateral pgbaton._latest_dead_letters(d.queue_id, 1) as l
            order by d.blocks_key desc, l.changed_at desc, d.queue_id
            limit 3
        ) as dead_letters,
        array(
            select pgbaton._dead_letter_finding(f.queue_id, f.jobs, f.keys, f.holder_id, v_now)
            from (
                select
                    d.*, l.changed_at,
                    row_number() over (order by d.blocks_key desc, l.changed_at desc, d.queue_id) as rank
                from dead as d
                cross join lateral pgbaton._latest_dead_letters(d.queue_id, 1) as l
            ) as f
            where f.rank <= 10 or f.blocks_key or f.changed_at > v_now - interval '1 hour'
            order by f.rank
        ) as failed_findings,
        array(
            select pgbaton._stuck_finding(
                s.cause, s.queue_id, count(distinct s.job_id), min(s.job_id), bool_or(s.holds_key)
            )
            from stuck as s
            where s.cause in ('blocked', 'cycle')
            group by s.cause, s.queue_id
            order by bool_or(s.holds_key) desc, count(*) desc, s.queue_id, s.cause
            limit 10
        ) as blocked_findings,
        array(
            select pgbaton._stuck_finding(s.cause, s.queue_id, count(*), min(s.job_id), false)
            from stuck as s
            where s.cause in ('paused queue', 'paused key')
            group by s.cause, s.queue_id
            order by s.cause desc, s.queue_id
        ) as paused_findings,
        count(*) filter (where s.cause = 'failed') as failed,
        count(*) filter (where s.cause = 'failed' and s.holds_key) as failed_keys,
        array_agg(distinct s.job_id::text) filter (where s.cause = 'blocked') as blocked,
        array_agg(s.job_id::text) filter (where s.cause = 'cycle') as cycles,
        count(distinct s.job_id) filter (where s.cause in ('blocked', 'cycle') and s.holds_key) as blocked_keys,
        array_agg(s.queue_id) filter (where s.cause = 'paused queue') as paused_queues,
        array_agg(s.queue_id) filter (where s.cause = 'paused key') as paused_keys
    into v_stuck
    from stuck as s;

    check_name := 'failed jobs';
    findings := v_stuck.failed_findings;
    is_warn := v_stuck.failed > 0;
    is_bad := v_stuck.failed_keys > 0;
    detail := case
        when not is_warn then 'No job has failed.'
        else concat_ws(
            ' ', format('Failed jobs: %s. Keys that they hold up: %s.', v_stuck.failed, v_stuck.failed_keys),
            case when v_stuck.failed >= 10000 then '(Of a queue, 10000 are counted.)' end,
            array_to_string(v_stuck.dead_letters, ' '),
            case when v_stuck.failed_queues > 3 then
                format('Other queues with failed jobs: %s.', v_stuck.failed_queues - 3)
            end,
            'pgbaton.blocked_keys() and list_dead_jobs() show them; retry_job(), skip_job() and purge_dead_jobs() '
            'clear them.'
        )
    end;
    return next;

    check_name := 'blocked jobs';
    findings := v_stuck.blocked_findings;
    is_warn := v_stuck.blocked is not null or v_stuck.cycles is not null;
    is_bad := v_stuck.blocked_keys > 0;
    detail := case
        when not is_warn then 'No job is blocked by a dependency.'
        else concat(
            'Jobs that wait for a job that failed or was cancelled: ' || pgbaton._first_five(v_stuck.blocked) || '. ',
            'Jobs in a dependency cycle: ' || pgbaton._first_five(v_stuck.cycles) || '. ',
            format('Keys that they block: %s. ', v_stuck.blocked_keys),
            case when cardinality(v_stuck.blocked) >= 1000 then 'Only the first 1000 jobs are counted. ' end,
            format(
                'pgbaton.why_not_running(%s) names the call that frees the first.',
                (v_stuck.blocked || v_stuck.cycles)[1]
            )
        )
    end;
    return next;

    check_name := 'paused jobs';
    findings := v_stuck.paused_findings;
    is_warn := v_stuck.paused_queues is not null or v_stuck.paused_keys is not null;
    is_bad := false;
    select case when is_warn then concat_ws(
        ' ',
        'Paused queues with jobs: ' || pgbaton._first_five(
            array_agg(format('"%s"', q.name) order by q.name) filter (where q.id = any (v_stuck.paused_queues))
        ) || '. Call pgbaton.resume_queue() to run them.',
        'Queues with jobs in paused keys: ' || pgbaton._first_five(
            array_agg(format('"%s"', q.name) order by q.name) filter (where q.id = any (v_stuck.paused_keys))
        ) || '. Call pgbaton.resume_key() to run them.',
        case when cardinality(v_stuck.paused_keys) >= 1000 then 'Only the first 1000 paused keys are counted.' end
    ) end into detail
    from pgbaton.queue as q
    where q.id = any (v_stuck.paused_queues || v_stuck.paused_keys);
    -- These end by themselves, so they are no reason to warn.
    select concat_ws(' ', detail, 'Timed pauses of the queue or of tenants: ' || pgbaton._first_five(
        array_agg(format('"%s"', q.name) order by q.name)
    ) || '. Their jobs wait until they end. pgbaton.get_queue() and list_tenants() show them.')
    into detail
    from pgbaton.queue as q
    where q.id = any (array(
        select p.queue_id from pgbaton.timed_pause as p
        cross join lateral pgbaton._paused_until(p.queue_id, p.tenant, v_now)
        where p.ends_at > v_now and p.paused_at < p.ends_at
        limit 1000
    )) and (queue_ids is null or q.id = any (queue_ids));
    detail := coalesce(nullif(detail, ''), 'No paused queue has a claimable job, and no job waits in a paused key.');
    return next;
end;
$$;
