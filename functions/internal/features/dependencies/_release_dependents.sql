-- Releases jobs whose dependencies are all settled: each becomes due at the run_at kept in job_wait, or now. The caller
-- has locked their spans.
create or replace function pgbaton._release_dependents(child_ids bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_group record;
    v_spans pgbaton.span[];
begin
    for v_group in
        select w.run_at, array_agg(distinct w.child_id) as child_ids
        from (
            select greatest(n.run_at, v_now) as run_at, n.child_id
            from pgbaton.job_wait as n
            where n.child_id = any (_release_dependents.child_ids)
        ) as w
        group by w.run_at
    loop
        v_spans := pgbaton._detach_jobs(v_group.child_ids, array['pending', 'waiting']::pgbaton.job_state[]);
        perform pgbaton._reschedule_spans(v_spans, v_group.run_at);
        -- These jobs must still queue for their key, which would otherwise take another claim.
        perform pgbaton._make_due(v_now, v_now, 1, only_lo => s.lo) from unnest(v_spans) as s
        where s.policy in ('singleton', 'stately') and v_group.run_at = v_now;
    end loop;
    delete from pgbaton.job_wait as w where w.child_id = any (_release_dependents.child_ids);
end;
$$;
