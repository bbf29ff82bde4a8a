-- The deadlines of these live or finished jobs, in the given order. Jobs without one, and unknown jobs, are left out.
-- expires_at: the time from which no attempt of the job starts.
-- Raises 22004 or 2202E.
create or replace function pgbaton.job_deadlines(job_ids bigint[])
returns table (id bigint, expires_at timestamptz)
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('monitor');
begin
    perform pgbaton._check_ids(job_ids);
    return query
    select i.id, j.expires_at
    from unnest(job_ids) with ordinality as i (id, ordinal)
    cross join lateral (select n.lane_id, n.expires_at from pgbaton.job as n where n.id = i.id offset 0) as j
    cross join lateral (select n.queue_id from pgbaton.lane as n where n.id = j.lane_id offset 0) as l
    where j.expires_at is not null and (v_allowed is null or l.queue_id = any (v_allowed))
    order by i.ordinal;
end;
$$;
