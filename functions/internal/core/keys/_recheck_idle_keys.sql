-- Handles keys whose baton was released and for which _promote found no job. An open producer may have added one, so a
-- key is checked again under its baton lock, or gets an event if that lock is unavailable.
create or replace function pgbaton._recheck_idle_keys(queue_ids integer[], singleton_keys text[])
returns void
language plpgsql volatile
as $$
declare
    v_locked_queue_ids integer[];
    v_locked_keys text[];
    v_kept_queue_ids integer[] := queue_ids;  -- the keys whose baton lock is unavailable
    v_kept_keys text[] := singleton_keys;
begin
    if pgbaton._is_read_committed() then
        -- Getting the baton lock proves that no open producer has relied on the previous holder.
        select
            array_agg(f.queue_id) filter (where t.is_ours), array_agg(f.singleton_key) filter (where t.is_ours),
            array_agg(f.queue_id) filter (where t.is_ours is null),
            array_agg(f.singleton_key) filter (where t.is_ours is null)
        into v_locked_queue_ids, v_locked_keys, v_kept_queue_ids, v_kept_keys
        from unnest(queue_ids, singleton_keys) as f (queue_id, singleton_key)
        left join lateral (
            select true as is_ours from pgbaton.baton_lock as l
            where l.queue_id = f.queue_id and l.singleton_key = f.singleton_key
            for update skip locked
        ) as t on true;
    end if;
    -- A new statement sees the jobs of every producer that held one of these locks. Usually there are none.
    if v_kept_keys is null and not exists (
        select from unnest(v_locked_queue_ids, v_locked_keys) as f (queue_id, singleton_key)
        cross join lateral (
            select from only pgbaton.span as s
            where s.queue_id = f.queue_id and s.singleton_key = f.singleton_key and s.state = 'waiting'
            offset 0
        ) as w
    ) then
        return;
    end if;

    perform pgbaton._add_key_events(array_agg(k.queue_id), array_agg(k.singleton_key), pgbaton._is_read_committed())
    from (
        select k.queue_id, k.singleton_key from unnest(v_kept_queue_ids, v_kept_keys) as k (queue_id, singleton_key)
        union all
        select u.queue_id, u.singleton_key from pgbaton._promote_unheld_keys(v_locked_queue_ids, v_locked_keys) as u
    ) as k;
end;
$$;
