-- The jobs that a schedule enqueued, among the first 100 that occupy or wait for each of the _reported_keys.
create or replace function pgbaton._scheduled_jobs(queue_id integer, singleton_key text)
returns table (job pgbaton.job, span pgbaton.span, lane pgbaton.lane)
language plpgsql stable
as $$
declare
    v_key text;
begin
    foreach v_key in array pgbaton._reported_keys(queue_id, singleton_key) loop
        return query
        with spans as (
            select s as span from only pgbaton.span as s
            where s.queue_id = _scheduled_jobs.queue_id and s.singleton_key = v_key
                and s.slot is not null
            union all
            (
                select s from only pgbaton.span as s
                where s.queue_id = _scheduled_jobs.queue_id and s.singleton_key = v_key
                    and s.state = 'waiting' and (s.slot is null) is true
                order by s.key_position
                limit 100
            )
        ), placed as (
            select s.span, coalesce(sum((s.span).hi - (s.span).lo + 1) over earlier, 0)::bigint as jobs_ahead
            from spans as s
            window earlier as (
                order by (s.span).slot is null, (s.span).key_position, (s.span).lo
                rows between unbounded preceding and 1 preceding
            )
        ), ids as (
            select g.id, p.span from placed as p
            cross join lateral generate_series(
                (p.span).lo, least((p.span).hi, (p.span).lo + 99 - p.jobs_ahead)
            ) as g (id)
        )
        select j.job, i.span, l.lane
        from ids as i
        cross join lateral (select n from pgbaton.job as n where n.id = i.id offset 0) as j (job)
        cross join lateral (select n from pgbaton.lane as n where n.id = (i.span).lane_id offset 0) as l (lane)
        where ((j.job).options).headers ? 'pgbaton-scheduled-at';
    end loop;
end;
$$;
