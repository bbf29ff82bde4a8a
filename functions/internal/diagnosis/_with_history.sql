-- Adds the likely cause that a job type's recent jobs show: who ran a type that no worker takes now, the deduplication
-- id after which a type stopped, the parent that blocks a job, or who cancelled jobs. attempts: the _recent_attempts.
create or replace function pgbaton._with_history(
    finding pgbaton.finding, attempts pgbaton.attempt_sample[], may_operate boolean, at timestamptz
)
returns pgbaton.finding
language plpgsql volatile
as $$
declare
    v_queue_id constant integer := (select q.id from pgbaton.queue as q where q.name = finding.queue);
    v_type constant text := finding.subject ->> 'job_type';
    v_dedup_id text;
    v_parent pgbaton.cause;
begin
    if finding.kind = 'no worker' then
        select format(
            'The last such job ran %s ago, on worker %s%s.',
            pgbaton._duration_text(at - a.ended_at), pgbaton._quoted(a.worker_id),
            -- A worker may serve other queues by now, of which a restricted caller must not learn.
            case when pgbaton._allowed_queues('monitor') is null then
                case when exists (
                    select from pgbaton.worker as w
                    where w.worker_id = a.worker_id and not pgbaton._is_silent(w.heartbeat_at, at)
                ) then ', which still runs but no longer takes them' else ', which has stopped' end
            end
        )
        into finding.cause
        from (
            select n.worker_id, n.ended_at from unnest(attempts) as n
            where n.queue_id = v_queue_id and (n.job_type = v_type) is not false and n.outcome <> 'ended'
            order by n.ended_at desc
            limit 1
        ) as a;
        if not found and v_type <> '' and exists (select from unnest(attempts) as n where n.queue_id = v_queue_id) then
            finding.cause := 'No such job has run here lately, so the type may be new, renamed or misspelled.';
        end if;
    elsif finding.kind = 'stopped' then
        -- Ids that differ only in their numbers have the same shape.
        select (array_agg(d.dedup_id order by j.number))[1] into v_dedup_id
        from (
            select n.job_id, row_number() over (order by max(n.created_at) desc, n.job_id desc) as number
            from unnest(attempts) as n
            where n.queue_id = v_queue_id and n.job_type = v_type
            group by n.job_id
            order by 2
            limit 6
        ) as j
        left join lateral (
            select n.dedup_id from pgbaton.dedup as n where n.queue_id = v_queue_id and n.job_id = j.job_id limit 1
        ) as d on true
        cross join lateral (
            select coalesce(regexp_replace(d.dedup_id, '[[:alnum:]-]*[0-9][[:alnum:]-]*', '0', 'g'), '')
        ) as s (shape)
        having count(*) = 6 and count(distinct s.shape) = 2 and count(distinct s.shape) filter (where j.number > 1) = 1;
        if v_dedup_id is not null then
            finding.cause := format(
                'Its last job has the deduplication id %s, unlike those before. New jobs with that id are skipped.',
                pgbaton._quoted(v_dedup_id)
            );
            finding.advice := 'Check whether its producer now gives every job the same id.';
            finding.severity := 'warning';
        end if;
    elsif finding.kind = 'blocked jobs' then
        v_parent := pgbaton._cause_parent((finding.subject ->> 'job_id')::bigint);
        finding.cause := v_parent.headline || '.';
        if v_parent.blocker_id is not null and pgbaton._granted_ids(array[v_parent.blocker_id], 'monitor') <> '{}' then
            finding.error := left(pgbaton._last_attempt_error(v_parent.blocker_id), 1000);
        end if;
    elsif may_operate then
        -- cancel_jobs names no queue, so its entry is recognized by its time.
        select format('Role %s called %s at that time.', a.actor, a.action) into finding.cause
        from (select n.* from pgbaton.audit as n order by n.id desc limit 200) as a
        cross join (
            select n.finished_at from pgbaton.job_history as n
            where pgbaton._covers(n.lo, n.hi, (finding.subject ->> 'job_id')::bigint)
            limit 1
        ) as h
        where a.action in ('cancel_jobs', 'act_on_jobs') and a.at between h.finished_at and h.finished_at + '5 seconds'
            and pgbaton._allowed_queues('operate') is null and (a.queue = finding.queue) is not false
        order by a.id
        limit 1;
    end if;
    return finding;
end;
$$;
