-- The job types that have had no new job for 15 minutes to 7 days, although they usually would. The best evidence is
-- _usual_arrivals. Without it, a _broken_rhythm of the last hours gives a finding too. That is a mere note if it may be
-- the night: other types are quiet too, or the queue keeps too little history to show a daily pause.
create or replace function pgbaton._find_stopped_types(
    attempts pgbaton.attempt_sample[], queue_ids integer[], at timestamptz
)
returns setof pgbaton.finding
language plpgsql volatile
as $$
declare
    v_oldest constant timestamptz := (select min(a.ended_at) from unnest(attempts) as a);
    v_type record;
    v_usual text;
    v_others_go_on boolean;
    v_is_usual boolean;
    v_found integer := 0;
    v_rhythms integer := 0;
begin
    -- The backlog is read only if there is enough history, and the attempts and the newest jobs leave a doubt.
    if (v_oldest <= at - interval '45 minutes') is not true then
        return;
    elsif not exists (
        select a.queue_id, a.job_type from unnest(attempts) as a
        group by a.queue_id, a.job_type
        having max(a.created_at) <= at - interval '15 minutes'
        except
        select l.queue_id, l.job_type
        from (
            select distinct n.lane_id
            from (select o.lane_id, o.created_at from pgbaton.job as o order by o.id desc limit 1000) as n
            where n.created_at > at - interval '15 minutes'
        ) as j
        cross join lateral (select o.queue_id, o.job_type from pgbaton.lane as o where o.id = j.lane_id offset 0) as l
    ) then
        return;
    end if;
    for v_type in
        with recent as materialized (
            select a.queue_id, a.job_type, max(a.created_at) as last_at, sum(a.jobs) as jobs from unnest(attempts) as a
            group by 1, 2
        ), silent as materialized (
            select t.queue_id, t.job_type, g.group_ids, r.jobs, greatest(t.last_enqueued_at, r.last_at) as last_at
            from pgbaton._job_types(queue_ids, '-infinity') as t
            inner join pgbaton._groups_by_type(queue_ids) as g on (g.queue_id, g.job_type) = (t.queue_id, t.job_type)
            inner join recent as r on (r.queue_id, r.job_type) = (t.queue_id, t.job_type)
            where at - greatest(t.last_enqueued_at, r.last_at) between '15 minutes' and '7 days'
                and not (t.is_sampled and t.backlog > 0)  -- its newest jobs may be hidden in the backlog
        ), others as materialized (
            -- If the types that still arrive have slowed down too, this is a quiet time.
            select sum(a.jobs) filter (where a.ended_at > at - interval '15 minutes') / 900
                >= sum(a.jobs) / nullif(date_part('epoch', at - v_oldest), 0) / 2 as go_on
            from unnest(attempts) as a
            where a.outcome = 'completed' and (a.queue_id, a.job_type) in (
                select r.queue_id, r.job_type from recent as r where r.last_at > at - interval '15 minutes'
            )
        )
        select t.*, q.retention, (select o.go_on from others as o) is true as is_busy_time
        from silent as t
        cross join lateral (select o.retention from pgbaton.queue as o where o.id = t.queue_id offset 0) as q
        order by t.last_at desc, t.queue_id, t.job_type
    loop
        v_usual := pgbaton._usual_arrivals(
            v_type.group_ids, v_type.job_type, v_type.last_at, at,
            case when v_type.is_busy_time then greatest(v_oldest, v_type.last_at - interval '1 day') end
        );
        v_is_usual := v_usual is not null;
        if not v_is_usual and v_type.jobs >= 9 and v_rhythms < 20 and at - v_type.last_at <= '6 hours' and not exists (
            select from pgbaton.held_span as s
            where (s.queue_id = v_type.queue_id) is true
                and (select l.job_type from pgbaton.lane as l where l.id = s.lane_id) = v_type.job_type
        ) then
            v_rhythms := v_rhythms + 1;
            -- All other types together have kept half of the rate that they had in the hour before.
            select coalesce(
                sum(a.jobs) filter (where a.created_at > v_type.last_at) / date_part('epoch', at - v_type.last_at)
                >= coalesce(sum(a.jobs) filter (where a.created_at <= v_type.last_at), 0) / 3600 / 2, false
            )
            into v_others_go_on
            from unnest(attempts) as a
            where a.outcome = 'completed' and a.created_at > v_type.last_at - interval '1 hour'
                and (a.queue_id, a.job_type) <> (v_type.queue_id, v_type.job_type);
            continue when not v_others_go_on and at - v_type.last_at > '2 hours';
            v_usual := 'for at least ' || pgbaton._duration_text(
                pgbaton._broken_rhythm(v_type.queue_id, v_type.job_type, v_type.last_at, at)
            ) || ' before that';
        end if;
        continue when v_usual is null;
        return next pgbaton._stopped_finding(
            v_type.queue_id, v_type.job_type, v_type.last_at, at, v_usual,
            not v_is_usual and (not v_others_go_on or v_type.retention < interval '27 hours'), attempts
        );
        v_found := v_found + v_is_usual::integer;
        exit when v_found = 5;
    end loop;
end;
$$;
