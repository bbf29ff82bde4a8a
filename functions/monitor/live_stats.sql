-- One row for each queue (or the named one), ordered by name: live jobs by state, the age of the next job and, for FIFO
-- queues, the number of blocked keys, the longest block and the highest retry count. Reads only live jobs, so unlike
-- queue_stats its cost does not grow with history. The age and ready_wait leave out jobs under a timed pause.
-- with_wait: also find ready_wait, which reads the first job of up to 1,000 lanes of each queue.
-- most: caps each count in each queue, and the rows read for it, at 1 to 1,000,000; null counts all. A count that
-- reaches the cap is a lower bound. So are pending, retrying and recovered if their sum reaches it, and blocked_keys if
-- dlq or retrying does. max_retry_count covers only the jobs that were read. Leased jobs are always counted in full.
-- Raises PB001 or 22023.
create or replace function pgbaton.live_stats(
    queue text default null, most integer default null, with_wait boolean default false
)
returns setof pgbaton.live_stat
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set jit = off
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_queue_ids constant integer[] := pgbaton._queue_filter(queue, 'monitor');
    v_paused_ids integer[];
    v_stat pgbaton.live_stat;
begin
    if most is not null then
        perform pgbaton._check_max_rows('most', most, 1000000);
        for v_stat in select l.* from pgbaton._live_stats_up_to(v_queue_ids, most, '{}') as l loop
            return next case when with_wait then pgbaton._with_ready_wait(v_stat) else v_stat end;
        end loop;
        return;
    end if;
    v_paused_ids := pgbaton._paused_lanes(v_now);
    for v_stat in
        select
            q.name, q.policy, q.is_paused,
            coalesce(sum(c.jobs) filter (where c.doing = 'pending'), 0)::bigint,
            coalesce(sum(c.jobs) filter (where c.doing = 'scheduled'), 0)::bigint,
            coalesce(sum(c.jobs) filter (where c.doing = 'waiting'), 0)::bigint,
            coalesce(sum(c.jobs) filter (where c.doing = 'processing'), 0)::bigint,
            coalesce(sum(c.jobs) filter (where c.doing = 'retry'), 0)::bigint,
            coalesce(sum(c.jobs) filter (where c.doing = 'unknown_retry'), 0)::bigint,
            coalesce(sum(c.jobs) filter (where c.doing = 'failed'), 0)::bigint,
            v_now - min(j.created_at),
            coalesce(min(b.keys), 0), v_now - min(b.since), coalesce(min(b.retries), 0), null::interval
        from pgbaton.queue as q
        left join (
            select
                s.queue_id,
                case
                    when s.state = 'pending' and coalesce(s.run_at > v_now, false) then 'scheduled'
                    when s.state in ('active', 'cancelling') then 'processing'
                    else s.state::text
                end as doing,
                sum(s.hi - s.lo + 1) as jobs,
                (min(array[s.position, s.lo]) filter (
                    where s.ready and s.lane_id not in (select unnest(v_paused_ids))
                ))[2] as oldest_ready
            from pgbaton.span as s
            where v_queue_ids is null or s.queue_id = any (v_queue_ids)
            group by 1, 2
        ) as c on c.queue_id = q.id
        left join lateral (
            select k.created_at from pgbaton.job as k where k.id = c.oldest_ready offset 0
        ) as j on true
        left join (
            select s.queue_id, count(*) as keys, min(s.changed_at) as since, max(r.retry_count) as retries
            from only pgbaton.span as s
            left join lateral (
                select n.retry_count from pgbaton.job_report as n where n.job_id = s.lo offset 0
            ) as r on true
            where pgbaton._blocks_key(s) and s.slot <= 0 and (v_queue_ids is null or s.queue_id = any (v_queue_ids))
            group by s.queue_id
        ) as b on b.queue_id = q.id
        where v_queue_ids is null or q.id = any (v_queue_ids)
        group by q.id
        order by q.name
    loop
        return next case when with_wait then pgbaton._with_ready_wait(v_stat) else v_stat end;
    end loop;
end;
$$;
