-- Processes the events of these keys, which may repeat: under each baton lock, resumes a parked holder or promotes the
-- first waiting job. An open producer does not prevent that, since its jobs come last. Returns the keys to try again:
-- another transaction is deciding about the key or has locked that job, only an open producer can have a job for it, or
-- the snapshot is too old. Does nothing if queue_ids is null.
create or replace function pgbaton._process_key_events(queue_ids integer[], singleton_keys text[])
returns setof pgbaton.baton_release
language plpgsql volatile
as $$
declare
    v_queue_ids integer[];
    v_keys text[];
    v_blocked_queue_ids integer[] := queue_ids;
    v_blocked_keys text[] := singleton_keys;
    v_shared_queue_ids integer[];  -- the keys whose baton lock is shared with a producer
    v_shared_keys text[];
begin
    if queue_ids is null then
        return;
    end if;
    for v_try in 1 .. 2 loop
        select
            v_queue_ids || array_agg(t.queue_id) filter (where t.is_ours),
            v_keys || array_agg(t.singleton_key) filter (where t.is_ours),
            array_agg(t.queue_id) filter (where not t.is_ours), array_agg(t.singleton_key) filter (where not t.is_ours)
        into v_queue_ids, v_keys, v_blocked_queue_ids, v_blocked_keys
        from (
            select k.queue_id, k.singleton_key, pgbaton._try_baton_lock(k.queue_id, k.singleton_key) as is_ours
            from unnest(v_blocked_queue_ids, v_blocked_keys) as k (queue_id, singleton_key)
            group by 1, 2
            offset 0
        ) as t;
        exit when v_blocked_keys is null or v_try = 2;
        perform pgbaton._restore_key_locks(v_blocked_queue_ids, v_blocked_keys);
    end loop;
    if v_blocked_keys is not null then
        select
            array_agg(t.queue_id) filter (where t.is_ours), array_agg(t.singleton_key) filter (where t.is_ours),
            array_agg(t.queue_id) filter (where not t.is_ours), array_agg(t.singleton_key) filter (where not t.is_ours)
        into v_shared_queue_ids, v_shared_keys, v_blocked_queue_ids, v_blocked_keys
        from (
            select
                k.queue_id, k.singleton_key,
                case
                    when pgbaton._has_key_jobs(k.queue_id, k.singleton_key)
                        then pgbaton._try_promotion_lock(k.queue_id, k.singleton_key)
                    else false
                end as is_ours
            from unnest(v_blocked_queue_ids, v_blocked_keys) as k (queue_id, singleton_key)
            offset 0
        ) as t;
        v_queue_ids := v_queue_ids || v_shared_queue_ids;
        v_keys := v_keys || v_shared_keys;
    end if;
    -- Checked under the baton locks, since their previous owners may have committed a moment ago.
    if v_keys is not null and not pgbaton._is_read_committed() and pgbaton._has_unseen_commit() then
        select
            array_agg(t.queue_id) filter (where t.is_known), array_agg(t.singleton_key) filter (where t.is_known),
            v_blocked_queue_ids || array_agg(t.queue_id) filter (where not t.is_known),
            v_blocked_keys || array_agg(t.singleton_key) filter (where not t.is_known)
        into v_queue_ids, v_keys, v_blocked_queue_ids, v_blocked_keys
        from (
            select k.queue_id, k.singleton_key, pgbaton._can_decide_key(k.queue_id, k.singleton_key) as is_known
            from unnest(v_queue_ids, v_keys) as k (queue_id, singleton_key)
            offset 0
        ) as t;
    end if;
    if v_keys is not null then
        return query select r.* from pgbaton._resume_holders(v_queue_ids, v_keys) as r;
        return query select r.* from pgbaton._promote_unheld_keys(v_queue_ids, v_keys) as r;
    end if;
    if v_shared_keys is not null then
        -- A call that ends a holder or frees a slot looks for the producer's job. Without one, the event must stay.
        return query
        select 0::bigint, k.queue_id, k.singleton_key, null::bigint, null::xid8[]
        from unnest(v_shared_queue_ids, v_shared_keys) as k (queue_id, singleton_key)
        where case
            when exists (select from pgbaton._key_holders(k.queue_id, k.singleton_key) offset 0) then false
            else not pgbaton._stays_at_key_limit(k.queue_id, k.singleton_key)
        end;
    end if;
    return query
    select 0::bigint, k.queue_id, k.singleton_key, null::bigint, null::xid8[]
    from unnest(v_blocked_queue_ids, v_blocked_keys) as k (queue_id, singleton_key);
end;
$$;
