-- Returns those keys that stay idle until the caller, their producer, has given them a holder. It has found them idle
-- under the shared baton lock, which is not enough if _may_rejoin_keys. A key whose lock is taken gets an event.
create or replace function pgbaton._take_idle_keys(queue_id integer, singleton_keys text[])
returns text[]
language plpgsql volatile
as $$
declare
    v_locked text[];
    v_refused text[];
    v_busy text[];
begin
    select
        array_agg(k.singleton_key) filter (where t.is_ours), array_agg(k.singleton_key) filter (where t.is_ours is null)
    into v_locked, v_refused
    from unnest(singleton_keys) as k (singleton_key)
    left join lateral (
        select true as is_ours from pgbaton.baton_lock as l
        where l.queue_id = _take_idle_keys.queue_id and l.singleton_key = k.singleton_key
        for update skip locked
    ) as t on true;
    if v_refused is not null then
        perform pgbaton._add_key_events(array_fill(queue_id, array[cardinality(v_refused)]), v_refused);
    end if;
    v_busy := pgbaton._busy_keys(queue_id, v_locked);
    if v_busy = '{}' then
        return coalesce(v_locked, '{}');
    end if;
    return array(select unnest(v_locked) except select unnest(v_busy));
end;
$$;
