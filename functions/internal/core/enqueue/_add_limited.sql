-- Adds jobs to a queue whose policy limits the jobs of a key (short, stately, exclusive). Returns their ids in input
-- order, with null for each job that the policy refuses.
create or replace function pgbaton._add_limited(
    queue pgbaton.queue,
    lane_id integer,
    run_at timestamptz,
    payloads jsonb[],
    singleton_keys text[],
    lane_ids integer[] default null,
    run_ats timestamptz[] default null,
    options pgbaton.job_options[] default null,
    expires_ats timestamptz[] default null
)
returns setof bigint
language plpgsql volatile
as $$
declare
    v_keys constant text[] := coalesce(singleton_keys, array[null::text]);
    v_now timestamptz;
    v_job record;
    v_job_id bigint;
    v_batch_ids bigint[];  -- for each job; null unless it is still to be added
begin
    perform pgbaton._lock_keys(queue.id, v_keys);
    perform pgbaton._expire_if_late(q.lo)
    from (select distinct coalesce(u.key, '') from unnest(v_keys) as u (key)) as k (key)
    cross join lateral pgbaton._queued_span(queue, k.key) as q;
    v_now := pgbaton._now();
    -- A job that is past its deadline gives way to the next one of its key.
    for v_job in
        select
            u.*, l.is_late and lead(u.no) over earlier is not null as gives_way,
            bool_and(l.is_late) over earlier is not false and q.lo is null as is_accepted
        from (
            select
                generate_series(1, cardinality(payloads)) as no, unnest(singleton_keys) as key,
                unnest(lane_ids) as lane_id, unnest(run_ats) as run_at, unnest(expires_ats) as expires_at
        ) as u
        cross join lateral (
            select (u.expires_at <= v_now) is true
                and pgbaton._waits_for_parents(coalesce(u.run_at, _add_limited.run_at)) is not true
        ) as l (is_late)
        left join lateral pgbaton._queued_span(queue, u.key) as q on true
        window earlier as (
            partition by coalesce(u.key, '') order by u.no rows between unbounded preceding and 1 preceding
        )
        order by u.no
    loop
        v_job_id := case when v_job.is_accepted then pgbaton._next_job_id() end;
        if v_job.is_accepted and (v_job.gives_way or cardinality(payloads) = 1) then
            perform pgbaton._add_job(
                v_job_id, queue, coalesce(v_job.lane_id, lane_id), coalesce(v_job.run_at, run_at),
                payloads[array_lower(payloads, 1) + v_job.no - 1], v_job.key, options[v_job.no], v_job.expires_at
            );
            perform pgbaton._expire_if_late(v_job_id) where v_job.gives_way;
            v_batch_ids := array_append(v_batch_ids, null);
        else
            v_batch_ids := array_append(v_batch_ids, v_job_id);
        end if;
        return next v_job_id;
    end loop;
    perform pgbaton._add_batch(
        queue, _add_limited.lane_id, _add_limited.run_at, array_agg(u.payload), array_agg(u.key), array_agg(u.lane_id),
        array_agg(u.run_at), array_agg(u.option), case when expires_ats is not null then array_agg(u.expires_at) end,
        array_agg(u.id)
    )
    from (
        select
            unnest(v_batch_ids) as id, unnest(payloads) as payload, unnest(singleton_keys) as key,
            unnest(lane_ids) as lane_id, unnest(run_ats) as run_at, unnest(options) as option,
            unnest(expires_ats) as expires_at
    ) as u
    where u.id is not null
    having count(*) > 0;
end;
$$;
