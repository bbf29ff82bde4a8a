-- How many of the leased jobs after the first batch_size may wait in a worker; null if all. A crash costs a waiting job
-- an attempt, so two more must be left. It must also be in one of queue_ids, and have a small payload.
create or replace function pgbaton._prefetchable_jobs(spans pgbaton.span[], batch_size integer, queue_ids integer[])
returns integer
language plpgsql stable
as $$
begin
    return array_position(array(
        select (u.s).queue_id <> all (queue_ids) or j.is_large or case
            when (u.s).attempt = 1 then (j.options).max_attempts < 3  -- queue_ids allow at least 3
            else pgbaton._is_unfit_retry(j.id, j.options, u.s)
        end
        from (select unnest(spans) as s) as u
        cross join lateral (
            select k.id, k.options, pgbaton._payload_bytes(k.payload) > 32768 as is_large
            from pgbaton.job as k
            where k.id between (u.s).lo and (u.s).hi
            order by k.id
            offset 0
        ) as j
        offset batch_size
    ), true) - 1;
end;
$$;
