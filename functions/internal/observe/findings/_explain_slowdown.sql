-- Words for longer runs, naming the narrowest thing that holds most of them, or the lock for which they wait.
-- is_hang: most of the time is that of jobs that still run.
-- usual: the earlier seconds of the types that have slowed, by queue id and type. are_all_slower: nearly all have.
create or replace function pgbaton._explain_slowdown(
    attempts pgbaton.attempt_sample[], usual jsonb, are_all_slower boolean, onset timestamptz, at timestamptz,
    out is_hang boolean, out cause text, out advice text, out action text, out arguments jsonb
)
language plpgsql volatile
as $$
declare
    v_runs record;
    v_scope record;
    v_queue text;
    v_lock record;
begin
    select
        array_agg(row(
            a.queue_id, a.job_type, a.worker_id, a.outcome, a.job_id, a.jobs * (r.seconds - r.usual), a.created_at,
            null, null, a.claimed_at, a.ended_at
        )::pgbaton.attempt_sample) filter (where c.is_changed) as changed,
        array_agg(a) filter (where not c.is_changed) as others,
        sum(a.jobs * r.seconds) filter (where c.is_changed and a.ended_at is null)
        > sum(a.jobs * r.seconds) filter (where c.is_changed) / 2 as is_hang,
        count(*) filter (where c.is_changed and a.ended_at is null) as running,
        (array_agg(a.job_id order by a.claimed_at) filter (where c.is_changed and a.ended_at is null))[1] as job_id,
        max(r.seconds) filter (where c.is_changed and a.ended_at is null) as longest,
        avg(r.seconds) filter (where c.is_changed and a.ended_at is not null) as mean,
        avg(r.known) filter (where c.is_changed) as usual
    into v_runs
    from unnest(attempts) as a
    cross join lateral (select a.queue_id || ' ' || a.job_type) as k (key)
    cross join lateral (
        select
            date_part('epoch', coalesce(a.ended_at, at) - a.claimed_at), (_explain_slowdown.usual ->> k.key)::float8,
            coalesce((_explain_slowdown.usual ->> k.key)::float8, 0)
    ) as r (seconds, known, usual)
    cross join lateral (
        select _explain_slowdown.usual ? k.key and r.seconds > 2 * r.usual and case
            when r.known is null then a.ended_at is null
            else (a.ended_at > least(onset, at - interval '1 hour')) is not false
        end
    ) as c (is_changed);
    if v_runs.changed is null then
        return;
    end if;
    v_scope := pgbaton._narrowest(v_runs.changed, v_runs.others, at);
    v_queue := (select q.name from pgbaton.queue as q where q.id = v_scope.queue_id);
    is_hang := v_runs.is_hang;
    cause := concat(
        case
            when v_scope.scope = 'job' then format('Job %s', v_scope.name)
            when v_scope.scope = 'worker' then 'Jobs on worker ' || pgbaton._quoted(v_scope.name)
            when v_scope.scope in ('key', 'tenant')
                then format('Jobs of %s %s', v_scope.scope, pgbaton._quoted(v_scope.name))
            else 'Jobs'
        end,
        case
            when are_all_slower and v_scope.name is null then ' of all types'
            when v_queue is not null then ' of ' || pgbaton._subject_text(v_queue, v_scope.job_type)
            else ' of several types'
        end,
        case
            when is_hang and v_scope.scope = 'job' then ' has been running for '
            when is_hang then ' have been running for up to '
            when v_scope.scope = 'job' then ' took '
            else ' now take '
        end,
        pgbaton._duration_text(make_interval(secs => case when is_hang then v_runs.longest else v_runs.mean end)),
        ' instead of ' || pgbaton._duration_text(make_interval(secs => v_runs.usual)), '.', ' ' || v_scope.release
    );
    if is_hang then
        -- The head of the chain for which at least half as many sessions wait as there are such jobs.
        with waits as materialized (select w.* from pgbaton._lock_waits() as w)
        select w.blocker, count(distinct w.pid) as sessions into v_lock from waits as w
        where w.since < at - interval '10 seconds' and w.blocker not in (select n.pid from waits as n)
        group by w.blocker
        having 2 * count(distinct w.pid) >= v_runs.running
        order by 2 desc, 1
        limit 1;
        if found then
            cause := format(
                '%s %s for a lock of %s. ', pgbaton._count_text(v_lock.sessions, 'session'),
                case v_lock.sessions when 1 then 'waits' else 'wait' end, pgbaton._name_process(v_lock.blocker)
            ) || cause;
            advice := 'If the handlers are among them, end that transaction. Restarting the workers would not help.';
            action := case when v_lock.blocker <> 0 then 'pg_terminate_backend' end;
            arguments := jsonb_build_object('pid', v_lock.blocker);
        else
            advice := 'If the handler hangs, restart its workers, and give it a timeout.';
            action := 'get_job';
            arguments := jsonb_build_object('job_id', v_runs.job_id);
        end if;
    else
        advice := case
            when v_scope.scope = 'worker' then 'Check that worker''s host, settings and release.'
            when v_scope.scope = 'tenant' then 'Check what its jobs call, or limit the tenant.'
            when v_queue is null or are_all_slower then 'Check what the handlers share, such as their database.'
            else 'Check what the handler calls, and the last release.'
        end;
        action := 'job_type_stats';
        arguments := jsonb_strip_nulls(jsonb_build_object('queue', case when not are_all_slower then v_queue end));
    end if;
end;
$$;
