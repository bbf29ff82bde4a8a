-- For jobs that have left their key_limit slots: leaves an event for each key that may have no holder, so that the next
-- claim passes its baton. Call it in a later statement than the one that removed the jobs.
create or replace function pgbaton._release_key_slots(spans pgbaton.span[])
returns void
language plpgsql volatile
as $$
declare
    v_is_read_committed constant boolean := pgbaton._is_read_committed();
    v_queue_ids integer[];
    v_keys text[];
    v_are_sure boolean[];
begin
    select
        array_agg(k.queue_id), array_agg(k.singleton_key),
        -- Getting this lock proves that no open transaction has found a key of the stripe full (_stays_at_key_limit).
        array_agg(v_is_read_committed and pg_try_advisory_xact_lock_shared(
            pgbaton._advisory_class('key limit'), pgbaton._key_stripe(k.singleton_key)
        ))
    into v_queue_ids, v_keys, v_are_sure
    from (
        select distinct s.queue_id, s.singleton_key from unnest(spans) as s where pgbaton._is_key_limit_slot(s.slot)
    ) as k;
    if v_keys is null then
        return;
    end if;
    -- A key with a holder needs no event: the call that takes its baton checks for a free slot, or leaves an event.
    -- This must be a new statement, to see what was committed before the lock.
    perform pgbaton._add_key_events(array_agg(k.queue_id), array_agg(k.singleton_key))
    from unnest(v_queue_ids, v_keys, v_are_sure) as k (queue_id, singleton_key, is_sure)
    where not k.is_sure or not exists (
        select from pgbaton._key_holders(k.queue_id, k.singleton_key) as o where not pgbaton._is_key_limit_slot(o.slot)
        offset 0
    );
    perform pgbaton._start_list_waits(spans);
end;
$$;
