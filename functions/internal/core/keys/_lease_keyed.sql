-- Leases the locked spans that start at los, in queues with keys or a policy, and returns those that _lease_in_place
-- accepted.
-- limited_ids: the queues that have limits, or null. full_los: the spans that took the last key_limit slot of their
-- key.
create or replace function pgbaton._lease_keyed(
    los bigint[], limited_ids integer[], worker_id text, lease_token bigint, at timestamptz, lease interval,
    out spans pgbaton.span[], out full_los bigint[]
)
language plpgsql volatile
as $$
declare
    v_free record;  -- the result of _free_key_slots
begin
    if not pgbaton._is_read_committed() then
        perform pgbaton._require_pauses_seen(array_agg(s.queue_id), array_agg(s.held_key))
        from only pgbaton.span as s where s.lo = any (los);
    end if;
    if limited_ids is null then
        spans := pgbaton._lease_in_place(los, worker_id, lease_token, at, lease, null);
        return;
    end if;
    v_free := pgbaton._free_key_slots(los, limited_ids);
    full_los := v_free.full_los;
    spans := pgbaton._lease_in_place(los, worker_id, lease_token, at, lease, v_free.slots);
    perform pgbaton._record_key_starts(spans, at, limited_ids);
end;
$$;
