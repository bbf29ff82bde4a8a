-- The _schedule_conflict of each key in the queues that leave out a key's further jobs. queue_ids: null for all queues.
create or replace function pgbaton._schedule_conflicts(at timestamptz, queue_ids integer[])
returns table (names text[], description text)
language plpgsql stable
as $$
begin
    return query
    select c.names, c.description
    from pgbaton.queue as q
    cross join lateral (
        select coalesce(s.singleton_key, '') as key from pgbaton.schedule as s
        where s.queue_id = q.id
        group by 1
        having count(*) > 1
    ) as k
    cross join lateral pgbaton._schedule_conflict(at, q, k.key) as c
    where q.policy in ('short', 'stately', 'exclusive') and (queue_ids is null or q.id = any (queue_ids))
    order by q.name, c.description;
end;
$$;
