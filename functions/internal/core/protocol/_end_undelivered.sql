-- Ends the jobs of these newly leased spans that _jobs_of_claim has left out. Returns whether any had expired; the
-- worker should then claim again. More late jobs are probably behind those, so it also ends a page of them.
create or replace function pgbaton._end_undelivered(spans pgbaton.span[])
returns boolean
language plpgsql volatile
as $$
declare
    v_queue_ids constant integer[] := pgbaton._expire_claimed(spans);
    -- Earlier versions accepted payloads that no client can read, and returning one would fail the whole claim.
    v_ids constant bigint[] := array(
        select j.job_id from pgbaton._jobs_of(spans) as j where not pgbaton._is_deliverable(j.payload)
    );
begin
    if cardinality(v_ids) > 0 then
        perform pgbaton._fail(
            pgbaton._detach_jobs(v_ids, array['active']::pgbaton.job_state[]), v_ids,
            array_fill('the payload is above 16 MB as text'::text, array[cardinality(v_ids)]), false, null
        );
    end if;
    if v_queue_ids is not null and pgbaton._is_read_committed() then
        perform pgbaton._try_task('expire_late_jobs', pgbaton._now(), v_queue_ids::text[], max_rows => 1000);
    end if;
    return v_queue_ids is not null;
end;
$$;
