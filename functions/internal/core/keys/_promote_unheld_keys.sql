-- Gives the baton of each key without a holder to its first waiting job. Returns the keys to try again because that job
-- was locked, or because an open claim may be starting the holder under a key_limit. The caller holds the baton locks,
-- at least as _try_promotion_lock takes them.
create or replace function pgbaton._promote_unheld_keys(queue_ids integer[], singleton_keys text[])
returns setof pgbaton.baton_release
language plpgsql volatile
as $$
declare
    v_promoted pgbaton.span[];
    v_unheld record;
begin
    if queue_ids is null then
        return;
    end if;
    -- A claim that found the key full leaves it without a holder, and relies on this event if a job has ended since.
    -- Getting the lock proves that no such claim is open (_stays_at_key_limit), so it must precede the next statement.
    if pgbaton._has_dependencies_or_limits() then
        return query
        select 0::bigint, f.queue_id, f.singleton_key, null::bigint, null::xid8[]
        from unnest(queue_ids, singleton_keys) as f (queue_id, singleton_key)
        where case
            when not exists (select from pgbaton._key_capacity(f.queue_id, f.singleton_key) offset 0) then false
            when not exists (select from pgbaton._key_holders(f.queue_id, f.singleton_key) offset 0) then false
            when not pg_try_advisory_xact_lock_shared(
                pgbaton._advisory_class('key limit'), pgbaton._key_stripe(f.singleton_key)
            ) then true
            when pgbaton._is_read_committed() then false
            else pgbaton._has_unseen_commit()  -- the claim may have committed, and the snapshot still shows the holder
        end;
    end if;
    v_promoted := pgbaton._promote(
        queue_ids, singleton_keys, array_fill(0::bigint, array[cardinality(queue_ids)]), true
    );
    -- Still without a holder, though a job waits: its first job was locked, or as many run as may.
    select array_agg(f.queue_id) as queue_ids, array_agg(f.singleton_key) as singleton_keys into v_unheld
    from unnest(queue_ids, singleton_keys) as f (queue_id, singleton_key)
    where (f.queue_id, f.singleton_key) not in (
        select p.queue_id, p.held_key from unnest(v_promoted) as p
    ) and not exists (
        select from pgbaton._key_holders(f.queue_id, f.singleton_key) as s
        offset 0
    ) and exists (
        select from only pgbaton.span as s
        where s.queue_id = f.queue_id and s.singleton_key = f.singleton_key and s.state = 'waiting'
        offset 0
    );
    return query
    select 0::bigint, f.queue_id, f.singleton_key, null::bigint, null::xid8[]
    from unnest(v_unheld.queue_ids, v_unheld.singleton_keys) as f (queue_id, singleton_key)
    where not pgbaton._stays_at_key_limit(f.queue_id, f.singleton_key);
end;
$$;
