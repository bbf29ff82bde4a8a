-- The first key of each slice of these staged rows, in _key_order. Rows are weighted by the work of committing them: a
-- whole span of stored rows counts as one, and a row with a large payload or many dependencies as several.
create or replace function pgbaton._slice_bounds(queue pgbaton.queue, attempts uuid[], slice_rows integer)
returns bytea[]
language plpgsql stable
as $$
begin
    return array(
        -- A key that fills a slice by itself gets its own, so that no other key is held for that long.
        select distinct on (k.before / slice_rows, k.weight >= slice_rows) k.key
        from (
            select w.key, w.weight, (sum(w.weight) over (order by w.key))::bigint - w.weight as before
            from (
                select
                    pgbaton._key_order(u.singleton_key) as key,
                    sum(
                        1 + coalesce(pg_column_size(u.payload), 0) / 2048 + coalesce(pg_column_size(u.wait), 0) / 32
                    ) as weight
                from pgbaton.spark_chunk as c
                cross join lateral (
                    select
                        unnest(c.singleton_keys) as singleton_key, unnest(c.los) as lo, unnest(c.payloads) as payload,
                        unnest(c.waits) as wait
                ) as u
                where c.queue = queue.name and c.attempt = any (attempts)
                group by 1
            ) as w
        ) as k
        order by k.before / slice_rows, k.weight >= slice_rows, k.key
    );
end;
$$;
