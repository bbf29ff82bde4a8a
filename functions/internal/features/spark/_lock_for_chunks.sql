-- Takes, in the global lock order, the locks that enqueueing these staged rows needs: it reserves their dedup ids, then
-- locks their keys. Returns true if no row is a duplicate, of an earlier job or of another row.
create or replace function pgbaton._lock_for_chunks(queue pgbaton.queue, attempts uuid[])
returns boolean
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_reserved bigint := 0;
    v_rows bigint := 0;  -- with a dedup id
    v_key text;
    v_page text[] := '{}';
begin
    if exists (
        select from pgbaton.spark_chunk as c
        where c.queue = queue.name and c.attempt = any (attempts) and c.dedup_ids is not null
    ) then
        -- Excludes inserts into enqueue_inbox, which sort their ids only within each statement. Commits sort all of
        -- theirs, so they can share the lock.
        perform pg_advisory_xact_lock_shared(pgbaton._advisory_class('inbox dedup'), queue.id);
        -- As in _register_dedup_ids, but straight from the chunks: all ids of a run may not fit in one array.
        insert into pgbaton.dedup (queue_id, dedup_id, job_id, created_at)
        select queue.id, d.dedup_id, 0, v_now
        from (
            select distinct u.dedup_id
            from pgbaton.spark_chunk as c
            cross join lateral unnest(c.dedup_ids) as u (dedup_id)
            where c.queue = queue.name and c.attempt = any (attempts) and u.dedup_id is not null
        ) as d
        order by d.dedup_id
        on conflict on constraint dedup_pkey do nothing;
        get diagnostics v_reserved = row_count;
        select count(u.dedup_id) into v_rows
        from pgbaton.spark_chunk as c
        cross join lateral unnest(c.dedup_ids) as u (dedup_id)
        where c.queue = queue.name and c.attempt = any (attempts);
        if v_reserved < v_rows then
            select
                v_reserved
                + cardinality(pgbaton._reclaim_dedup_ids(queue.id, array_agg(f.dedup_id), array_agg(f.job_id)))
            into v_reserved
            from (
                select d.dedup_id, d.job_id
                from pgbaton.spark_chunk as c
                cross join lateral pgbaton._doubtful_dedup_ids(queue.id, c.dedup_ids, c.payloads) as d
                where c.queue = queue.name and c.attempt = any (attempts)
                group by d.dedup_id, d.job_id
                having bool_and(d.is_free)
            ) as f;
        end if;
    end if;

    if queue.policy <> 'standard' then
        -- In sorted pages: all keys of a run may not fit in one array.
        for v_key in
            select d.singleton_key
            from (
                select distinct k.singleton_key
                from pgbaton.spark_chunk as c
                cross join lateral unnest(coalesce(c.singleton_keys, array[null::text])) as k (singleton_key)
                where c.queue = queue.name and c.attempt = any (attempts)
            ) as d
            order by pgbaton._key_order(d.singleton_key)
        loop
            v_page := array_append(v_page, v_key);
            if cardinality(v_page) = 1000 then
                perform pgbaton._lock_keys(queue.id, v_page);
                v_page := '{}';
            end if;
        end loop;
        perform pgbaton._lock_keys(queue.id, v_page);
    end if;
    return v_reserved = v_rows;
end;
$$;
