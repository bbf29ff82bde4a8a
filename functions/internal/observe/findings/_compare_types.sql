-- Compares the work of workers that share queues with the time before their jobs began to wait, type by type.
-- usual_seconds: the earlier mean run time. excess_seconds: the time in slots that longer runs have added, counting the
-- running jobs; 0 unless the latest take twice as long. arrived, expected: jobs since onset, and at the earlier rate.
-- attempts: those of these workers; a running one has no end.
create or replace function pgbaton._compare_types(attempts pgbaton.attempt_sample[], onset timestamptz, at timestamptz)
returns table (
    queue_id integer, job_type text, usual_seconds double precision, excess_seconds double precision,
    arrived double precision, expected double precision
)
language plpgsql volatile
as $$
declare
    v_from constant timestamptz := least(onset, at - interval '1 hour');
    v_first_at constant timestamptz := greatest(
        onset - interval '3 hours', (select min(a.created_at) from unnest(attempts) as a)
    );
begin
    return query
    with runs as (
        select
            a.*, date_part('epoch', coalesce(a.ended_at, at) - a.claimed_at) as seconds,
            -- The trouble begins some time before jobs wait, so only the older half shows what is usual.
            a.outcome = 'completed' and a.ended_at <= onset and 2 * row_number() over (alike order by a.ended_at) - 1
            <= count(*) filter (where a.ended_at <= onset) over alike as is_usual,
            a.ended_at is null or count(a.ended_at) over alike - row_number() over (alike order by a.ended_at) < 15
            as is_latest
        from unnest(attempts) as a
        window alike as (partition by a.queue_id, a.job_type)
    ), types as (
        select
            r.queue_id, r.job_type, min(r.usual) as usual, 0::bigint as waiting,
            case
                -- Without a history, only a job that has held its slot for most of the time stands out.
                when min(r.usual) is null then
                    sum(r.seconds) filter (where r.ended_at is null and r.claimed_at < onset + (at - onset) / 2)
                when avg(r.seconds) filter (where r.is_latest) >= 2 * min(r.usual) then
                    sum(r.jobs * case
                        when r.ended_at is null then greatest(r.seconds - r.usual, 0) else r.seconds - r.usual
                    end) filter (where (r.ended_at > v_from) is not false)
            end as excess,
            sum(r.jobs) filter (where r.outcome <> 'failed' and r.created_at >= onset) as arrived,
            sum(r.jobs) filter (where r.outcome <> 'failed' and r.created_at >= v_first_at and r.created_at < onset)
            as earlier
        from (
            select n.*, avg(n.seconds) filter (where n.is_usual) over (partition by n.queue_id, n.job_type) as usual
            from runs as n
        ) as r
        group by r.queue_id, r.job_type
        union all
        select (q.queue).id, u.job_type, null, u.backlog, null, null, null
        from (
            select o as queue, count(*) over () as queues from pgbaton.queue as o
            where o.id = any (array(select distinct a.queue_id from unnest(attempts) as a))
            offset 0
        ) as q
        cross join lateral pgbaton._unclaimed_by_type(q.queue, onset, greatest(20, 2000 / q.queues)::integer) as u
    )
    select
        t.queue_id, t.job_type, min(t.usual), greatest(sum(t.excess), 0),
        coalesce(sum(t.arrived), 0) + coalesce(sum(t.waiting), 0)::float8,
        coalesce(sum(t.earlier), 0) * date_part('epoch', at - onset)
        / nullif(greatest(date_part('epoch', onset - v_first_at), 0), 0)
    from types as t
    group by t.queue_id, t.job_type;
end;
$$;
