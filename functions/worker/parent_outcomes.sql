-- The outcomes of the jobs that a running job waited for, each with its result and last error; no rows if it had no
-- dependencies. They come in the order of after and then after_ordinals, each job once. It is meant for the worker that
-- runs the job. A queue-restricted worker learns nothing about jobs in queues that it may neither work on nor monitor.
-- The outcomes are kept while the job is live.
-- lease_token: from the claim; null skips the check.
-- Raises PB002 (no such job), PB003 (not running), PB004 (lease lost) or 22004.
create or replace function pgbaton.parent_outcomes(job_id bigint, lease_token bigint default null)
returns setof pgbaton.job_outcome
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_span constant pgbaton.span := pgbaton._live_span(job_id);
    v_allowed constant integer[] := pgbaton._allowed_queues('work');
    v_parent_ids bigint[];
begin
    if v_span.lo is null or v_span.queue_id <> all (v_allowed)
        or v_span.state not in ('active', 'cancelling')
            and not pgbaton._is_reserved(v_span.state, v_span.lease_token, v_span.queue_id, v_span.singleton_key)
        or v_span.lease_token <> parent_outcomes.lease_token
    then
        perform pgbaton._raise_refusal(job_id, 'parent_outcomes', true, lease_token);
    end if;
    v_parent_ids := array(
        select e.parent_id from pgbaton.job_edge as e where e.child_id = parent_outcomes.job_id order by e.ordinal
    );
    return query select * from pgbaton._job_outcomes(
        v_parent_ids,
        pgbaton._granted_ids(v_parent_ids, 'work') || pgbaton._granted_ids(v_parent_ids, 'monitor')
    );
end;
$$;
