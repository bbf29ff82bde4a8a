-- Why the workers of these queues have fallen behind. A backlog is the time in slots that more arrivals and longer runs
-- have added, and that missing workers have not supplied; this names the largest of the three. is_hang: as from
-- _explain_slowdown. All are null if nothing has changed. since: when the oldest job was due.
create or replace function pgbaton._explain_load(
    queue_ids integer[], attempts pgbaton.attempt_sample[], since timestamptz, at timestamptz,
    out is_hang boolean, out cause text, out advice text, out action text, out arguments jsonb
)
language plpgsql volatile
as $$
declare
    v_attempts constant pgbaton.attempt_sample[] := array(
        select a from unnest(attempts) as a
        where a.outcome in ('completed', 'failed') and (a.queue_id in (select unnest(queue_ids))) is true
        union all
        select row(
            s.queue_id, l.job_type, s.worker_id, 'running', s.lo, s.hi - s.lo + 1, j.created_at, null, null,
            s.claimed_at, null
        )::pgbaton.attempt_sample
        from pgbaton.held_span as s
        cross join lateral (select o.job_type from pgbaton.lane as o where o.id = s.lane_id offset 0) as l
        cross join lateral (select o.created_at from pgbaton.job as o where o.id = s.hi offset 0) as j
        where case when s.queue_id in (select unnest(queue_ids)) then
            pgbaton._silent_since(s.worker_id, s.queue_id, s.claimed_at, at) is null
        end
    );
    -- When the first job was due that waited for a minute, after the last one of its type that did not.
    v_onset constant timestamptz := least(since, (
        select min(a.due_at)
        from (
            select n.due_at, max(n.due_at) filter (where n.claimed_at < n.due_at + '1 minute') over (
                partition by n.queue_id, n.job_type
            ) as prompt_at
            from unnest(v_attempts) as n
        ) as a
        where a.due_at > a.prompt_at and a.due_at > since - interval '6 hours'
    ));
    v_seconds constant double precision := greatest(date_part('epoch', at - v_onset), 1);
    v_lately constant timestamptz := at - interval '2 minutes';
    v_types record;
    v_slots record;
begin
    with types as materialized (
        select t.*, case when t.arrived >= greatest(1.5 * t.expected, t.expected + 10) and t.expected is not null then
            (t.arrived - t.expected) * greatest(coalesce(t.usual_seconds, avg(t.usual_seconds) over ()), 0.001)
        end as added_seconds
        from pgbaton._compare_types(v_attempts, v_onset, at) as t
    )
    select
        coalesce(sum(t.excess_seconds), 0) as longer, coalesce(sum(t.added_seconds), 0) as more,
        jsonb_object_agg(t.queue_id || ' ' || t.job_type, t.usual_seconds) filter (where t.excess_seconds > 0) as usual,
        count(*) filter (where t.excess_seconds > 0) >= greatest(2, 0.75 * count(t.usual_seconds)) as are_all_slower,
        sum(t.arrived) filter (where t.added_seconds > 0) as arrived,
        sum(t.expected) filter (where t.added_seconds > 0) as expected,
        (
            select to_jsonb(n) from types as n
            where n.added_seconds >= 0.75 * (select sum(o.added_seconds) from types as o)
        ) as flood
    into v_types
    from types as t;
    select
        sum(a.jobs * date_part('epoch', a.ended_at - a.claimed_at)) filter (where a.ended_at <= v_onset)
        / greatest(date_part('epoch', v_onset - min(a.claimed_at)), 1) as earlier,
        coalesce(sum(a.jobs * date_part('epoch', coalesce(a.ended_at, at) - greatest(a.claimed_at, v_onset)))
        filter (where (a.ended_at > v_onset) is not false), 0) / v_seconds as now,
        coalesce(sum(a.jobs * date_part('epoch', coalesce(a.ended_at, at) - greatest(a.claimed_at, v_lately)))
        filter (where (a.ended_at > v_lately) is not false), 0) / 120 as lately,
        array(
            select pgbaton._quoted(n.worker_id) from unnest(v_attempts) as n
            group by n.worker_id
            having max(coalesce(n.ended_at, at)) - v_onset between '-15 minutes' and (at - v_onset) / 2
            order by n.worker_id
        ) as gone
    into v_slots
    from unnest(v_attempts) as a
    where (a.ended_at > v_onset - interval '1 hour') is not false;

    -- Workers that have been replaced are not missed, even while their backlog lasts.
    if greatest(v_slots.now, v_slots.lately) <= 0.8 * v_slots.earlier and v_slots.gone <> '{}'
        and (v_slots.earlier - v_slots.now) * v_seconds > greatest(v_types.longer, v_types.more)
    then
        cause := format(
            'Fewer workers run: they have about %s going instead of %s. Gone are %s.',
            case
                when round(v_slots.now) < round(v_slots.earlier)
                    then pgbaton._count_text(round(v_slots.now)::bigint, 'job')
                else round(v_slots.now::numeric, 2) || ' jobs'
            end,
            round(v_slots.earlier::numeric, case when round(v_slots.now) < round(v_slots.earlier) then 0 else 2 end),
            pgbaton._first_five(v_slots.gone)
        );
        advice := 'Find out why those stopped, and replace them.';
        action := 'list_workers';
        arguments := '{}';
    elsif v_types.more > v_types.longer then
        select r.* into cause, advice, action, arguments
        from pgbaton._explain_arrivals(
            (v_types.flood ->> 'queue_id')::integer, v_types.flood ->> 'job_type',
            coalesce((v_types.flood ->> 'arrived')::float8, v_types.arrived),
            coalesce((v_types.flood ->> 'expected')::float8, v_types.expected), v_attempts, v_onset, at
        ) as r;
    elsif v_types.longer > 0 then
        select r.* into is_hang, cause, advice, action, arguments
        from pgbaton._explain_slowdown(v_attempts, v_types.usual, v_types.are_all_slower, v_onset, at) as r;
    end if;
end;
$$;
