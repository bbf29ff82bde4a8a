-- Returns those keys that have a holder or a waiting job, or are at their key_limit. Valid only under the keys'
-- producer locks, in a later statement than the one that took them.
create or replace function pgbaton._busy_keys(queue_id integer, singleton_keys text[])
returns text[]
language plpgsql volatile
as $$
begin
    return array(
        select k.singleton_key
        from (select unnest(singleton_keys) as singleton_key) as k
        -- Scan backwards: while an old snapshot is open, dead entries of finished jobs come first.
        where exists (
            select from only pgbaton.span as s
            where s.queue_id = _busy_keys.queue_id and s.singleton_key = k.singleton_key
                and s.state = 'waiting'
            order by s.queue_id desc, s.singleton_key desc, s.key_position desc
            limit 1 offset 0
        ) or exists (
            select from pgbaton._key_holders(_busy_keys.queue_id, k.singleton_key) as s
            offset 0
        ) or (
            (select q.is_limited from pgbaton.queue as q where q.id = _busy_keys.queue_id)
            and pgbaton._stays_at_key_limit(_busy_keys.queue_id, k.singleton_key)
        )
    );
end;
$$;
