-- For how long a job type had arrived steadily until last_at, of the 155 minutes before it. Null if the silence since
-- then may be chance, or the type also paused at this time a day or a week ago.
create or replace function pgbaton._broken_rhythm(queue_id integer, job_type text, last_at timestamptz, at timestamptz)
returns interval
language plpgsql stable
as $$
declare
    v_group_ids constant integer[] := (
        select g.group_ids from pgbaton._groups_by_type(array[queue_id]) as g where g.job_type = _broken_rhythm.job_type
    );
    v_silence constant double precision := date_part('epoch', at - last_at);
    v_steady interval;
begin
    select make_interval(secs => sum(g.seconds)) into v_steady
    from (
        select date_part('epoch', p.created_at - lag(p.created_at) over (order by p.created_at)) as seconds
        from pgbaton._probe_history(v_group_ids, job_type, last_at - interval '155 minutes', last_at + '5 minutes', 32)
            as p
    ) as g
    where g.seconds > 60
    -- Regular traffic is missed after three gaps, random traffic only after ten.
    having count(*) >= 8 and sum(g.seconds) >= 3000 and v_silence >= 2 * max(g.seconds)
        and v_silence >= avg(g.seconds) * case when stddev_pop(g.seconds) <= 0.35 * avg(g.seconds) then 3 else 10 end;
    if v_steady is null then
        return null;
    end if;
    -- last_at can be too early if the type's jobs were sampled.
    if exists (
        select from pgbaton._probe_history(v_group_ids, job_type, last_at, at, 16) as p
        where p.created_at > last_at + interval '5 minutes'
    ) then
        return null;
    end if;
    return case when not exists (
        select from unnest('{1 day,7 days}'::interval[]) as e (ago)
        where (
            select count(*) >= 4
            from pgbaton._probe_history(v_group_ids, job_type, last_at - e.ago - interval '2 hours', last_at - e.ago, 8)
        ) and not exists (
            select from pgbaton._probe_history(v_group_ids, job_type, at - e.ago - (at - last_at) / 2, at - e.ago, 1)
        )
    ) then v_steady end;
end;
$$;
