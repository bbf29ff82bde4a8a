-- Finder for _run_claim_task: the id and name of the spans whose lease has expired, and the tasks that handle and defer
-- one of them.
create or replace function pgbaton._find_expired_leases(at timestamptz, since timestamptz, max_spans integer)
returns jsonb
language plpgsql volatile
as $$
begin
    return jsonb_build_object('action', 'ended leases', 'deferral', 'putting off', 'rows', array(
        select jsonb_build_object('id', s.lo, 'name', s.lo) from pgbaton.held_span as s
        where s.state in ('active', 'cancelling') and s.lease_until >= since and s.lease_until < at
        limit max_spans
    ));
end;
$$;
