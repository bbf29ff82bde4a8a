-- Permanently fails the jobs of these newly leased spans whose payload no client could read. Earlier versions accepted
-- such payloads, and returning one would fail the whole claim.
create or replace function pgbaton._fail_undeliverable(spans pgbaton.span[])
returns void
language plpgsql volatile
as $$
declare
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
end;
$$;
