-- A finding for each of up to five job types that have had no job for at least 15 minutes, although they had steady
-- traffic for as long at this time last week, or yesterday if they are younger. Without such a day, the time just
-- before the silence has to do. That cannot rule out the night, so it gives only a note, for six hours.
create or replace function pgbaton._find_stopped_producers(attempts pgbaton.attempt_sample[], at timestamptz)
returns setof pgbaton.finding
language plpgsql volatile
as $$
declare
    -- A weekend is not compared with the day before. The extra hours allow for other time zones.
    v_is_weekday constant boolean := at - date_trunc('week', at, 'UTC') between '8 hours' and '4 days 20 hours';
    v_type record;
    v_then timestamptz;
    v_found integer := 0;
begin
    for v_type in
        select t.*, q.queue, (q.queue).name
        from (
            select a.queue_id, a.job_type, min(a.ended_at) as first_at, max(a.ended_at) as last_at
            from unnest(attempts) as a
            group by 1, 2
            having max(a.ended_at) < at - interval '15 minutes' and sum(a.jobs) >= 14
        ) as t
        cross join lateral (select o as queue from pgbaton.queue as o where o.id = t.queue_id offset 0) as q
        order by t.last_at desc, t.queue_id, t.job_type
    loop
        v_then := case
            when (pgbaton._probe_traffic(
                v_type.queue_id, v_type.job_type, at - interval '14 days', at - interval '171 hours'
            )).has_jobs then at - interval '7 days'
            when v_is_weekday and v_type.first_at < at - interval '27 hours' then at - interval '1 day'
        end;
        -- Sparse traffic is steady only over hours, and that of a working day only over one.
        continue when not exists (
            select from (select distinct least(at - v_type.last_at, unnest('{1h,6h,24h}'::interval[]))) as l (length)
            cross join lateral (select coalesce(v_then, v_type.last_at)) as u (until)
            where case
                when not (pgbaton._probe_traffic(v_type.queue_id, v_type.job_type, u.until - l.length, u.until))
                    .is_steady then false
                when v_then is null then at - v_type.last_at <= '6 hours'
                -- The hours around it show that this is not the edge of a working day.
                else (pgbaton._probe_traffic(
                    v_type.queue_id, v_type.job_type, v_then - l.length - interval '2 hours', v_then + '2 hours'
                )).is_steady
            end
        );
        -- The sample may have missed its latest jobs, or they may still wait or run.
        continue when (pgbaton._probe_traffic(v_type.queue_id, v_type.job_type, v_type.last_at + '1 ms', at)).has_jobs;
        continue when exists (
            select from pgbaton._unclaimed_by_type(v_type.queue, at, 200) as u
            where u.job_type = v_type.job_type and (u.backlog > 0 or u.last_enqueued_at > v_type.last_at)
                or u.is_cut and u.backlog > 0 and (v_type.queue).has_tenants
        ) or exists (
            select from pgbaton.held_span as s
            where (s.queue_id = v_type.queue_id) is true
                and (select l.job_type from pgbaton.lane as l where l.id = s.lane_id) = v_type.job_type
        );
        return next pgbaton._finding(
            'stopped', v_type.name, v_type.last_at,
            format(
                'Nothing has been enqueued for %s for %s', pgbaton._subject_text(v_type.name, v_type.job_type),
                pgbaton._duration_text(at - v_type.last_at)
            ),
            jsonb_build_object('job_type', v_type.job_type),
            'Its jobs arrived steadily '
            || coalesce('at this time ' || pgbaton._duration_text(at - v_then) || ' ago.', 'until then.'),
            'Check its producer or schedule, and whether new jobs are skipped as duplicates.', 'job_type_stats',
            jsonb_build_object('queue', v_type.name), severity => case when v_then is null then 'info' end
        );
        v_found := v_found + 1;
        exit when v_found = 5;
    end loop;
end;
$$;
