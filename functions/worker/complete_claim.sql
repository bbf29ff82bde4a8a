-- Completes all jobs that a claim still holds and returns how many, 0 if none is left. This includes jobs whose lease
-- has expired, unless they were claimed again. Jobs that were already finished individually are unchanged. Raises 22004
-- for a null token.
create or replace function pgbaton.complete_claim(lease_token bigint)
returns integer
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_spans pgbaton.span[];
    v_allowed constant integer[] := pgbaton._allowed_queues('work');
begin
    perform pgbaton._check_token(lease_token);
    if lease_token >= pgbaton._first_key_batch_token() and pgbaton._has_key_batches(lease_token) then
        return pgbaton._count_jobs(pgbaton._complete(array(
            select generate_series(s.lo, s.hi) from pgbaton.span as s where s.lease_token = complete_claim.lease_token
        ), lease_token, null))::integer;
    end if;
    v_spans := pgbaton._detach_claim(lease_token, v_allowed);
    if cardinality(v_spans) > 0 then
        perform pgbaton._archive(v_spans, 'completed');
    end if;
    return pgbaton._count_jobs(v_spans)::integer;
end;
$$;
