-- How many waiting jobs from from_position on, up to most, may follow the holder of a key in one batch. The payloads of
-- a batch, including the holder's, take at most 1 MiB, and the batch ends before a job that has expired or whose
-- payload cannot be delivered.
create or replace function pgbaton._key_batch_capacity(holder pgbaton.span, from_position bigint, most integer)
returns integer
language plpgsql stable
as $$
begin
    return greatest(0, coalesce((
        select o.ordinal - 2
        from (
            select row_number() over w as ordinal, sum(j.bytes) over w as bytes, j.is_deliverable
            from (
                select holder.lo, holder.hi
                union all
                (
                    select n.lo, n.hi from only pgbaton.span as n
                    where n.queue_id = holder.queue_id and n.singleton_key = holder.singleton_key
                        and n.state = 'waiting' and n.key_position >= from_position
                    order by n.queue_id, n.singleton_key, n.key_position
                    limit most
                )
            ) as s
            cross join lateral (
                select
                    pgbaton._payload_bytes(k.payload) as bytes,
                    pgbaton._is_deliverable(k.payload) and (k.expires_at is null or k.expires_at > holder.claimed_at)
                    as is_deliverable
                from pgbaton.job as k
                where k.id between s.lo and s.hi
                order by k.id
                offset 0
            ) as j
            window w as (rows unbounded preceding)
        ) as o
        where o.ordinal > most + 1 or o.bytes > 1048576 or not o.is_deliverable
        limit 1
    ), most));
end;
$$;
