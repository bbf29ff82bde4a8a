-- The bulk form of reschedule_job: changes those of the jobs that are unclaimed, delayed or retrying and whose
-- deadline is after run_at, and returns how many.
create or replace function pgbaton._reschedule_jobs(job_ids bigint[], run_at timestamptz)
returns bigint
language plpgsql volatile
as $$
declare
    v_spans pgbaton.span[];
begin
    job_ids := array(
        select i.id from unnest(job_ids) as i (id)
        where not exists (
            select from pgbaton.job as j where j.id = i.id and j.expires_at <= _reschedule_jobs.run_at offset 0
        )
        order by i.id
    );
    -- Splits spans into single jobs where each needs its own slot (a policy) or has its own dependencies.
    v_spans := array(
        select pgbaton._make_span(
            lo => p.lo, hi => p.hi, lane_position => s.position + (p.hi - s.hi),
            key_position => s.key_position + (p.lo - s.lo), lease_token => s.lease_token, lease_until => s.lease_until,
            claimed_at => s.claimed_at, started_at => s.started_at, run_at => s.run_at, changed_at => s.changed_at,
            day => s.day, queue_id => s.queue_id, lane_id => s.lane_id, state => s.state, attempt => s.attempt,
            extra_attempts => s.extra_attempts, slot => s.slot, ready => s.ready, singleton_key => s.singleton_key,
            held_key => s.held_key, worker_id => s.worker_id, policy => s.policy
        )
        from unnest(
            pgbaton._detach_jobs(job_ids, array['pending', 'waiting', 'retry', 'unknown_retry']::pgbaton.job_state[])
        ) as s
        cross join lateral (
            select g.lo, least(g.lo + n.jobs - 1, s.hi) as hi
            from (
                select case
                    when s.policy is null and pgbaton._waits_for_parents(s.run_at) is not true then 64 else 1
                end as jobs
            ) as n
            cross join lateral generate_series(s.lo, s.hi, n.jobs) as g (lo)
        ) as p
        order by p.lo
    );
    perform pgbaton._set_span_run_at(v_spans, run_at);
    return pgbaton._count_jobs(v_spans);
end;
$$;
