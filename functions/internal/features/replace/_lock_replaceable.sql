-- Locks everything that a batch may replace, in the global lock order: existing dedup ids, keys, then the spans of
-- unclaimed jobs. A job that a request merely repeats, or that refuses it, stays claimable. dedup_ids: null if
-- none of them existed.
create or replace function pgbaton._lock_replaceable(
    queue pgbaton.queue, singleton_keys text[], dedup_ids text[], on_duplicates text[]
)
returns void
language plpgsql volatile
as $$
begin
    if dedup_ids is not null then
        -- Any request may find its id freed. One index lookup for each id, whatever the statistics say.
        perform from (
            select distinct r.dedup_id from unnest(_lock_replaceable.dedup_ids) as r (dedup_id)
            where r.dedup_id is not null
            order by r.dedup_id
            offset 0
        ) as i
        cross join lateral (
            select d.job_id from pgbaton.dedup as d
            where d.queue_id = queue.id and d.dedup_id = i.dedup_id
            for no key update
        ) as k;
    end if;
    if queue.policy <> 'standard' then
        perform pgbaton._lock_keys(queue.id, singleton_keys);
    end if;
    if cardinality(on_duplicates) = 1 then
        return;  -- a single request locks its spans when it detaches them
    end if;
    perform pgbaton._lock_live_spans(array(
        select k.job_id from unnest(_lock_replaceable.dedup_ids, on_duplicates) as i (dedup_id, on_duplicate)
        cross join lateral (
            select d.job_id from pgbaton.dedup as d
            where d.queue_id = queue.id and d.dedup_id = i.dedup_id
            offset 0
        ) as k
        where i.on_duplicate = 'replace'
        union all
        select q.lo from unnest(singleton_keys, on_duplicates) as r (singleton_key, on_duplicate)
        cross join lateral pgbaton._queued_span(queue, r.singleton_key) as q
        where r.on_duplicate = 'replace'
    ), array['pending', 'waiting']::pgbaton.job_state[]);
end;
$$;
