-- Completes a job and stores its result.
-- result: the result to store; null for none.
-- lease_token: from the claim; required if the job holds a key or its queue has a limit. After the lease has expired,
-- the token stays valid until the job is claimed again or has failed permanently, except under a key_limit and for the
-- reserved jobs of a key batch.
-- Raises PB002 (no such job), PB003 (not running, for example already completed), PB004 (lease lost), PB011 (result
-- above 16 MB, nested deeper than 500 levels or with a number of more than 4,000 digits before the point) or 22004.
create or replace function pgbaton.complete_job(
    job_id bigint, result jsonb default null, lease_token bigint default null
)
returns void
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
begin
    if lease_token is not null and pgbaton._complete_one_job(job_id, lease_token, true, false, result) then
        return;
    end if;
    if job_id is null or cardinality(pgbaton._complete(
        array[job_id], lease_token, case when result is not null then array[result] end
    )) = 0 then
        perform pgbaton._raise_refusal(job_id, 'complete_job', true, lease_token);
    end if;
end;
$$;
