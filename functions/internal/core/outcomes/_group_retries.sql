-- Applies retry_group and isolate, after the outcomes were stored with these verdicts and states. Jobs of a group that
-- have the same attempt and delay settings get the run_at of the first, so that jitter does not scatter them. Their
-- spans are new in this transaction, so it waits for no lock on them.
create or replace function pgbaton._group_retries(outcomes jsonb, verdicts text[], states pgbaton.job_state[])
returns void
language plpgsql volatile
as $$
declare
    v_group record;
    v_part record;
begin
    for v_group in
        select array_agg(o.job_id order by o.ordinality) as job_ids, bool_or(o.isolate) as isolate
        from rows from (
            jsonb_to_recordset(outcomes) as (
                job_id bigint, outcome text, retry_group bigint, isolate boolean, run_in interval
            ), unnest(verdicts), unnest(states)
        ) with ordinality as o (job_id, outcome, retry_group, isolate, run_in, verdict, state, ordinality)
        where o.retry_group is not null and o.outcome in ('failed', 'deferred')
            and o.verdict = 'ok' and o.state in ('retry', 'waiting')
        group by o.retry_group, o.run_in
        order by min(o.job_id)
    loop
        for v_part in
            select array_agg(s.lo) as los, (array_agg(s.run_at order by s.lo))[1] as run_at
            from only pgbaton.span as s
            cross join lateral (select (k.options).* from pgbaton.job as k where k.id = s.lo offset 0) as j
            where s.lo = any (v_group.job_ids) and (s.state = 'retry' and not s.ready) is true
            group by s.queue_id, s.attempt, j.retry_delay, j.retry_backoff, j.backoff_schedule
        loop
            update only pgbaton.span as s set run_at = v_part.run_at
            where s.lo = any (v_part.los) and s.run_at <> v_part.run_at;
        end loop;
        if v_group.isolate then
            perform pgbaton._assign_cohorts(array(select distinct unnest(v_group.job_ids) order by 1));
        end if;
    end loop;
end;
$$;
