-- Claim task: recovers the jobs whose lease has expired.
-- only_lo: if not null, only the span that begins with this job.
create or replace function pgbaton._task_recover_leases(
    at timestamptz, since timestamptz, max_spans integer, only_lo bigint
)
returns jsonb
language plpgsql volatile
as $$
begin
    return jsonb_build_object('recovered', pgbaton._recover(
        pgbaton._detach_expired_leases(since, at, max_spans, null, only_lo), 'the lease ended'
    ));
end;
$$;
