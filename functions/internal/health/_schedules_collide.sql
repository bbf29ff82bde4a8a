-- Whether schedules that share a key do displace each other: the next run of one falls on a time of another, or its
-- last run was left out for the job of another.
create or replace function pgbaton._schedules_collide(names text[])
returns boolean
language plpgsql stable
as $$
begin
    return exists (
        with schedules as materialized (
            select s.*, row_number() over (order by s.next_run_at, s.name) as turn
            from pgbaton.schedule as s
            where s.name = any (names)
        )
        select
        from schedules as s
        left join lateral (
            select l.job_type, j.payload, l.tags
            from pgbaton.job as j
            cross join lateral (select n.job_type, n.tags from pgbaton.lane as n where n.id = j.lane_id offset 0) as l
            where j.id = s.last_job_id
            offset 0
        ) as last_job on true
        inner join schedules as o on o.name <> s.name
        where case
            when (s.cron, s.time_zone) = (o.cron, o.time_zone) then true
            when (s.job_type, s.payload, s.tags) = (o.job_type, o.payload, o.tags) then false
            when (last_job.job_type, last_job.payload, last_job.tags) = (o.job_type, o.payload, o.tags) then true
            when s.next_run_at = o.next_run_at then true
            -- Evaluating cron for every pair would be slow. Each schedule is among the next few before it runs.
            when o.turn <= 5 and o.next_run_at < s.next_run_at
                then pgbaton._cron_next(o.cron, o.time_zone, s.next_run_at - interval '1 microsecond') = s.next_run_at
        end
    );
end;
$$;
