-- Adjusts the holders of a queue's keys to a changed key_limit. The caller has locked all spans of the queue.
create or replace function pgbaton._apply_key_limit(queue_id integer)
returns void
language plpgsql volatile
as $$
declare
    v_los bigint[];
    v_slots smallint[];
begin
    -- Under a limit, running holders move into slots and give up their batons.
    v_los := array(
        select s.lo from only pgbaton.span as s
        inner join pgbaton.queue_limit as l on l.queue_id = s.queue_id and l.kind = 'key'
        where s.queue_id = _apply_key_limit.queue_id and s.held_key is not null and s.state in ('active', 'cancelling')
        order by s.lo + 0
    );
    if cardinality(v_los) > 0 then
        v_slots := (pgbaton._free_key_slots(v_los, array[queue_id])).slots;
        update only pgbaton.span as s
        set held_key = null, slot = v_slots[width_bucket(s.lo, v_los)]
        where s.lo = any (v_los);
    end if;
    -- The holder of a key that is now full goes back to waiting.
    update only pgbaton.span as s
    set held_key = null, slot = null, ready = false, lease_token = null, state = 'waiting'
    where s.queue_id = _apply_key_limit.queue_id and s.held_key is not null and s.state not in ('active', 'cancelling')
        and pgbaton._is_at_key_limit(s.queue_id, s.singleton_key);
    -- The next claim checks whether more jobs of each key may start.
    perform pgbaton._add_key_events(array_agg(k.queue_id), array_agg(k.singleton_key))
    from (
        select distinct s.queue_id, s.singleton_key from only pgbaton.span as s
        where s.queue_id = _apply_key_limit.queue_id and pgbaton._is_key_limit_slot(s.slot)
    ) as k;
end;
$$;
