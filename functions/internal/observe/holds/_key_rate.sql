-- The per-key rate that allows no start of a key now, and until when; all null if there is none.
create or replace function pgbaton._key_rate(
    queue_id integer, singleton_key text, out until timestamptz, out size integer, out refill interval
)
language plpgsql stable
as $$
begin
    select t.opens_at, l.size, l.refill into until, size, refill
    from pgbaton.queue_limit as l
    cross join lateral (
        select pgbaton._next_key_start(l.queue_id, singleton_key, l.size, l.refill, pgbaton._now()) as opens_at
        offset 0
    ) as t
    where l.queue_id = _key_rate.queue_id and l.kind in ('key_rate', 'key_burst') and t.opens_at is not null
    order by t.opens_at desc
    limit 1;
end;
$$;
