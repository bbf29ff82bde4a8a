-- The keys that a worker's report on a task's key covers. The empty key stands for none, and then also for the
-- _schedule_key of each declared schedule without a key, since a worker does not know the queue's policy.
create or replace function pgbaton._reported_keys(queue_id integer, singleton_key text)
returns text[]
language plpgsql stable
as $$
begin
    return singleton_key || array(
        select k.key from pgbaton.schedule as o
        cross join lateral pgbaton._schedule_key(
            o, (select q.policy from pgbaton.queue as q where q.id = _reported_keys.queue_id)
        ) as k (key)
        where _reported_keys.singleton_key = '' and o.queue_id = _reported_keys.queue_id and o.singleton_key is null
            and o.declared_at is not null and k.key is not null
    );
end;
$$;
