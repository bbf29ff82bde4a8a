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
        select pgbaton._span_part(s::pgbaton.span, p.lo, p.hi)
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
