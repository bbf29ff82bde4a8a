-- Findings for the job types that arrive much more often than they did, or are newly delayed. attempts: the
-- _recent_attempts. A type needs an hour of history, and at most 20 of each sort are examined.
create or replace function pgbaton._find_changed_traffic(attempts pgbaton.attempt_sample[], at timestamptz)
returns setof pgbaton.finding
language plpgsql volatile
as $$
declare
    v_type record;
    v_finding pgbaton.finding;
begin
    if not exists (select from unnest(attempts) as a where a.created_at < at - interval '1 hour') then
        return;
    end if;
    for v_type in
        with halves as (
            -- Failed attempts are left out, so that a job counts once.
            select
                a.queue_id, a.job_type, floor(date_part('epoch', at - a.created_at) / 1800) as ago,
                coalesce(sum(a.jobs) filter (where a.outcome in ('completed', 'ended')), 0) as jobs,
                max(a.job_id) as job_id, max(a.created_at) as last_at,
                max(a.created_at) filter (where a.ended_at < a.created_at + interval '5 minutes') as last_prompt_at
            from unnest(attempts) as a
            group by 1, 2, 3
        ), types as materialized (
            select
                h.queue_id, h.job_type, coalesce(sum(h.jobs) filter (where h.ago < 2), 0) as jobs,
                2 * max(h.jobs) filter (where h.ago >= 3) as peak, count(*) filter (where h.ago >= 3) as halves,
                2 * max(h.jobs) filter (where h.ago between 3 and 8) as usual, max(h.job_id) as job_id,
                max(h.job_id) filter (where h.ago >= 3) as earlier_job_id, max(h.last_at) as last_at,
                max(h.last_prompt_at) = max(h.last_at) and sum(h.jobs) filter (where h.ago < 18) >= 9
                and max(h.last_at) between at - interval '6 hours' and at - interval '25 minutes' as was_prompt
            from halves as h
            group by 1, 2
            having max(h.ago) >= 2 and count(*) >= 2
        ), waiting as materialized (
            select (q.queue).id as queue_id, u.*
            from (
                select o as queue, count(*) over () as queues from pgbaton.queue as o
                where o.id = any (array(select t.queue_id from types as t))
                offset 0
            ) as q
            cross join lateral pgbaton._unclaimed_by_type(
                q.queue, at - interval '1 hour', greatest(20, least(500, 1500 / q.queues))::integer
            ) as u
        ), compared as (
            select
                t.*, t.jobs + greatest(w.backlog - coalesce(w.earlier_backlog, 0), 0) as arrived,
                t.was_prompt and w.scheduled >= 3 and w.last_enqueued_at > t.last_at and not w.is_cut as is_delayed
            from types as t
            left join waiting as w on (w.queue_id, w.job_type) = (t.queue_id, t.job_type)
        )
        (
            select c.*, true as is_more from compared as c
            where c.halves >= 2 and c.arrived >= greatest(12, 1.3 * coalesce(c.usual, c.peak))
            order by c.arrived / greatest(c.peak, 1) desc, c.queue_id, c.job_type
            limit 20
        )
        union all
        (
            select c.*, false from compared as c where c.is_delayed
            order by c.last_at desc, c.queue_id, c.job_type
            limit 20
        )
    loop
        v_finding := case
            when v_type.is_more then pgbaton._flood_finding(
                v_type.queue_id, v_type.job_type, v_type.arrived::bigint, v_type.peak::bigint, v_type.job_id,
                v_type.earlier_job_id
            )
            else pgbaton._postponed_finding(v_type.queue_id, v_type.job_type, v_type.last_at, at)
        end;
        if v_finding.kind is not null then
            return next v_finding;
        end if;
    end loop;
end;
$$;
