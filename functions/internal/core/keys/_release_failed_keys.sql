-- Takes the batons from these failed jobs and passes them to the next job of each key. The jobs stay failed.
create or replace function pgbaton._release_failed_keys(los bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_spans pgbaton.span[];
begin
    v_spans := pgbaton._detach_jobs(los, array['failed']::pgbaton.job_state[]);
    perform pgbaton._insert_spans(array(
        select pgbaton._make_span(
            lo => s.lo, hi => s.hi, lane_position => s.position, key_position => s.key_position,
            lease_token => s.lease_token, lease_until => s.lease_until, claimed_at => s.claimed_at,
            started_at => s.started_at, run_at => s.run_at, changed_at => s.changed_at, day => s.day,
            queue_id => s.queue_id, lane_id => s.lane_id, state => s.state, attempt => s.attempt,
            extra_attempts => s.extra_attempts,
            slot => pgbaton._slot(s.policy, s.state, s.claimed_at, s.attempt, null, s.lo), ready => s.ready,
            singleton_key => s.singleton_key, held_key => null, worker_id => s.worker_id, policy => s.policy
        )
        from unnest(v_spans) as s
    ));
    perform pgbaton._pass_batons_of(v_spans);
end;
$$;
