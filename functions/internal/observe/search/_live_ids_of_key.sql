-- A superset of the ids of the live jobs of a key in these queues, except dead letters. Null if the indexes cannot
-- supply them cheaply: a queue is not FIFO, or the key has thousands of jobs. Also reads the leased jobs of keyed
-- queues.
create or replace function pgbaton._live_ids_of_key(queue_ids integer[], singleton_key text)
returns bigint[]
language plpgsql stable
as $$
declare
    v_max_ids constant integer := 4096;
    v_ids bigint[];
begin
    if exists (
        select from pgbaton.queue as q where q.policy <> 'fifo' and (queue_ids is null or q.id = any (queue_ids))
    ) then
        return null;
    end if;
    v_ids := array(
        select generate_series(s.lo, s.hi)
        from pgbaton.queue as q
        cross join lateral (
            select n.lo, n.hi from only pgbaton.span as n
            where n.queue_id = q.id and n.singleton_key = _live_ids_of_key.singleton_key and n.slot is not null
            union all
            select n.lo, n.hi from only pgbaton.span as n
            where n.queue_id = q.id and n.singleton_key = _live_ids_of_key.singleton_key and n.state = 'waiting'
            offset 0
        ) as s
        where queue_ids is null or q.id = any (queue_ids)
        limit v_max_ids
    );
    -- A job that was cancelled while a key batch had reserved it neither waits nor has a slot.
    return case when cardinality(v_ids) < v_max_ids then v_ids || array(
        select generate_series(s.lo, s.hi)
        from (
            select n.* from only pgbaton.span as n where n.lease_until is not null offset 0
        ) as s
        where s.state = 'cancelling' and s.singleton_key = _live_ids_of_key.singleton_key
    ) end;
end;
$$;
