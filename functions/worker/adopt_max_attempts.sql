-- For a worker whose code limits the attempts of a job type: stores that limit with each of these claimed jobs that has
-- none of its own. It then applies like that of an enqueue. Call it before the jobs start. The current attempt is never
-- beyond the stored limit, and an operator's extra attempts are added to it.
-- Returns the attempts that each job may use, in input order; 0 for a job that the claim does not hold.
-- max_attempts: attempts per job, 1 to 1000000000.
-- Raises 2202E, 22004 or 22023.
create or replace function pgbaton.adopt_max_attempts(job_ids bigint[], lease_token bigint, max_attempts integer)
returns setof integer
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_locked pgbaton.span[];
    v_held pgbaton.span[];
    v_limits jsonb;
begin
    perform pgbaton._check_ids(job_ids), pgbaton._check_token(lease_token);
    if (max_attempts between 1 and 1000000000) is not true then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'max_attempts is null or out of range',
            hint = 'Pass 1 to 1000000000.';
    end if;
    v_locked := pgbaton._lock_leased_spans(job_ids, array[lease_token]);
    v_held := array(
        select pgbaton._span_part(s, g.id, g.id)
        from unnest(v_locked) as s, generate_series(s.lo, s.hi) as g (id)
        where (g.id in (select unnest(job_ids))) is true and (
            s.state in ('active', 'cancelling')
            or pgbaton._is_reserved(s.state, s.lease_token, s.queue_id, s.singleton_key)
        )
    );
    update pgbaton.job as j
    set options.max_attempts = greatest(
        adopt_max_attempts.max_attempts, s.attempt - coalesce(s.extra_attempts > 0, false)::integer
    )
    from unnest(v_held) as s
    where j.id = s.lo and (j.options).max_attempts is null;
    select jsonb_object_agg(j.job_id, pgbaton._max_attempts(j.options, null, (j.span).extra_attempts)) into v_limits
    from pgbaton._jobs_of(v_held) as j;
    return query
    select coalesce((v_limits ->> i.id::text)::integer, 0)
    from unnest(job_ids) with ordinality as i (id, ordinal)
    order by i.ordinal;
end;
$$;
