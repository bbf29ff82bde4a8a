-- Repairs keys that have waiting jobs and no event, and either no holder or one for which _blocks_retried_job is true.
-- Such a holder yields, and each key gets an event. Checks a page of keys in each call, continuing from heal_place.
-- names: each is a queue id, a space and the key.
create or replace function pgbaton._maintain_repair_keys(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
declare
    v_max_keys constant integer := pgbaton._row_limit_in_time(10000);
    v_cursor record;
    v_seen integer;
    v_queue_ids integer[];
    v_keys text[];
begin
    if names is not null then
        perform pgbaton._record_repair('keys without a holder', count(*))
        from unnest(names) as n (name)
        where not exists (
            select from pgbaton._key_holders(
                split_part(n.name, ' ', 1)::integer, substr(n.name, strpos(n.name, ' ') + 1)
            )
            offset 0
        );
        perform pgbaton._yield_to_retried(split_part(n.name, ' ', 1)::integer, substr(n.name, strpos(n.name, ' ') + 1))
        from unnest(names) as n (name);
        perform pgbaton._add_key_events(
            array_agg(split_part(n.name, ' ', 1)::integer), array_agg(substr(n.name, strpos(n.name, ' ') + 1))
        )
        from unnest(names) as n (name);
        return jsonb_build_object('keys_healed', cardinality(names));
    end if;

    select
        coalesce(max(p.queue_id), 0) as queue_id, coalesce(max(p.singleton_key), '') as singleton_key
    into v_cursor
    from pgbaton.heal_place as p;
    with recursive waiting as (
        -- A loose index scan: one step per key, however many jobs wait.
        select v_cursor.queue_id as queue_id, v_cursor.singleton_key as singleton_key, 0 as step
        union all
        select n.queue_id, n.singleton_key, w.step + 1
        from waiting as w
        cross join lateral (
            select s.queue_id, s.singleton_key from only pgbaton.span as s
            where s.state = 'waiting' and (s.queue_id, s.singleton_key) > (w.queue_id, w.singleton_key)
            order by s.queue_id, s.singleton_key, s.key_position
            limit 1
        ) as n
        where w.step < v_max_keys
    ), stalled as (
        select array_agg(w.queue_id) as queue_ids, array_agg(w.singleton_key) as keys
        from waiting as w
        where case
            when w.step = 0 or exists (
                select from pgbaton._key_holders(w.queue_id, w.singleton_key) as s
                where case
                    when pgbaton._waits_for_parents(s.run_at) then not pgbaton._blocks_retried_job(s) else true
                end
                offset 0
            ) or exists (
                select from pgbaton._key_capacity(w.queue_id, w.singleton_key) as c (free_slots) where c.free_slots <= 0
                offset 0
            ) then false
            else not pgbaton._has_key_event(w.queue_id, w.singleton_key)
        end
    )
    select l.queue_id, l.singleton_key, l.step, r.queue_ids, r.keys
    into v_cursor.queue_id, v_cursor.singleton_key, v_seen, v_queue_ids, v_keys
    from waiting as l
    cross join stalled as r
    order by l.step desc
    limit 1;
    -- The next call continues after this key, or starts over if the scan reached the end.
    if v_seen < v_max_keys then
        v_cursor.queue_id := 0;
        v_cursor.singleton_key := '';
    end if;
    insert into pgbaton.heal_place as p (queue_id, singleton_key)
    select v_cursor.queue_id, v_cursor.singleton_key
    where v_seen > 0 or exists (select from pgbaton.heal_place as h where h.queue_id > 0)
    on conflict on constraint heal_place_pkey do update
    set queue_id = excluded.queue_id, singleton_key = excluded.singleton_key;
    return jsonb_build_object('rows', array(
        select format('%s %s', u.queue_id, u.singleton_key)
        from unnest(v_queue_ids, v_keys) as u (queue_id, singleton_key)
    ));
end;
$$;
