-- Adds jobs one by one to a queue whose policy limits the jobs of a key (short, stately, exclusive). Returns their ids
-- in input order, with null for each job that the policy refuses.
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
    v_job record;
    v_job_id bigint;
    v_earlier_id bigint;
begin
    perform pgbaton._lock_keys(queue.id, coalesce(singleton_keys, array[null::text]));
    for v_job in
        select
            unnest(payloads) as payload, unnest(singleton_keys) as singleton_key, unnest(lane_ids) as lane_id,
            unnest(run_ats) as run_at, unnest(options) as options, unnest(expires_ats) as expires_at
    loop
        v_job_id := null;
        v_earlier_id := pgbaton._queued_job(queue, v_job.singleton_key);
        if v_earlier_id is null or pgbaton._expire_if_late(v_earlier_id) then
            v_job_id := pgbaton._next_job_id();
            perform pgbaton._add_job(
                v_job_id, queue, coalesce(v_job.lane_id, lane_id), coalesce(v_job.run_at, run_at), v_job.payload,
                v_job.singleton_key, v_job.options, v_job.expires_at
            );
        end if;
        return next v_job_id;
    end loop;
end;
$$;
