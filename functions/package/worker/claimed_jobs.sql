-- The jobs that a claim still holds, as claim_job_batch returned them. Use it to share one claim among several
-- processes.
-- first_id: the lowest id to return; null for no limit.
-- last_id: the highest id to return; null for no limit.
-- Raises 22004 for a null token.
create or replace function pgbaton.claimed_jobs(
    lease_token bigint, first_id bigint default null, last_id bigint default null
)
returns setof pgbaton.claimed_job
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('work');
    v_spans pgbaton.span[];
    v_claim record;
begin
    perform pgbaton._check_token(lease_token);
    v_spans := array(
        select s from pgbaton.span as s
        where s.lease_token = claimed_jobs.lease_token and (v_allowed is null or s.queue_id = any (v_allowed))
    );
    v_claim := pgbaton._sort_claimed_spans(array(
        select s::pgbaton.span from unnest(v_spans) as s
        where s.state in ('active', 'cancelling') and (s.held_key is not null or not pgbaton._is_in_key_batch(s))
    ));
    if lease_token >= pgbaton._first_key_batch_token() then
        v_claim := pgbaton._merge_reserved_spans(v_claim.spans, array(
            select s::pgbaton.span from unnest(v_spans) as s where s.held_key is null and pgbaton._is_in_key_batch(s)
        ));
    end if;
    v_spans := array(
        select s::pgbaton.span from unnest(v_claim.spans) as s where (s.hi < first_id or s.lo > last_id) is not true
    );
    return query
    select
        c.id, c.queue, c.job_type, c.tags, c.priority, c.singleton_key, c.attempt, c.max_attempts, c.payload,
        c.created_at, c.run_at, c.claimed_at, c.lease_until, c.lease_token, c.headers
    from pgbaton._jobs_of_claim(v_spans) as c
    where (c.id < first_id or c.id > last_id) is not true;
end;
$$;
