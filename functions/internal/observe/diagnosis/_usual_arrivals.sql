-- For a type without a new job since last_at: when its jobs did arrive steadily at such a time, as the end of a
-- sentence. Null if the silence may be normal. steady_since: for a type younger than a week, the time from which
-- traffic without a gap counts as usual; null if none does.
create or replace function pgbaton._usual_arrivals(
    group_ids integer[], job_type text, last_at timestamptz, at timestamptz, steady_since timestamptz
)
returns text
language plpgsql stable
as $$
declare
    v_has_week constant boolean := exists (
        select from pgbaton._probe_history(group_ids, job_type, at - interval '14 days', at - interval '171 hours', 4)
    );
    -- A weekend is not compared with the day before. The extra hours allow for other time zones.
    v_then constant timestamptz := case
        when v_has_week then at - interval '7 days'
        when (at at time zone 'UTC') - date_trunc('week', at at time zone 'UTC') between '8 hours' and '4 days 20 hours'
            then at - interval '1 day'
    end;
    v_length interval;
begin
    for v_length in
        select distinct least(at - last_at, l.length) from unnest('{1h,6h,24h}'::interval[]) as l (length) order by 1
    loop
        -- last_at can be too early if the type's jobs were sampled.
        exit when exists (
            select from pgbaton._probe_history(group_ids, job_type, at - v_length, at, 16) as p
            where p.created_at > last_at
        );
        -- Jobs in the hours around it show that this is not the edge of a working day.
        if exists (select from pgbaton._probe_history(group_ids, job_type, v_then + '1 hour', v_then + '2 hours', 1))
            and exists (select from pgbaton._probe_history(
                group_ids, job_type, v_then - v_length - interval '2 hours', v_then - v_length - interval '1 hour', 1
            ))
            and pgbaton._arrived_steadily(group_ids, job_type, v_then - v_length, v_then)
        then
            return case when v_has_week then 'at this time last week' else 'at this time a day ago' end;
        elsif not v_has_week and last_at - steady_since >= '30 minutes'
            and pgbaton._arrived_steadily(group_ids, job_type, steady_since, last_at)
            and pgbaton._arrived_steadily(group_ids, job_type, greatest(last_at - v_length, steady_since), last_at)
        then
            return 'until then';
        end if;
    end loop;
    return null;
end;
$$;
