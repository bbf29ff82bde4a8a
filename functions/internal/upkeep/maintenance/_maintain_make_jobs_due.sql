-- Claim task: makes due jobs and the deferred turns of tenants claimable.
-- only_lo: if not null, only the span that begins with this job.
create or replace function pgbaton._maintain_make_jobs_due(
    at timestamptz, since timestamptz, max_spans integer, only_lo bigint
)
returns jsonb
language plpgsql volatile
as $$
begin
    if pgbaton._has_timed_pauses_or_tenant_limits() and only_lo is null then
        perform pgbaton._make_turns_due(since, at, max_spans);
    end if;
    return jsonb_build_object('made_due', pgbaton._make_due(since, at, max_spans, only_lo));
end;
$$;
