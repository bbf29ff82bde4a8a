-- When the next job of a key may start under a rate of size starts in each refill interval; null if it may start at the
-- given time.
create or replace function pgbaton._next_key_start(
    queue_id integer, singleton_key text, size integer, refill interval, at timestamptz
)
returns timestamptz
language plpgsql stable
as $$
begin
    return (
        select case
            when cardinality(w.starts) >= size
                then pgbaton._add_interval(w.starts[cardinality(w.starts) - size + 1], refill)
        end
        from (
            select k.starts from pgbaton.key_start as k
            where k.queue_id = _next_key_start.queue_id and k.singleton_key = _next_key_start.singleton_key
            order by k.queue_id desc, k.singleton_key desc, k.version desc
            limit 1
        ) as n
        cross join lateral (
            select array(
                select u.at from unnest(n.starts) as u (at)
                -- A start in the future means that the clock was set back, and does not count.
                where u.at <= _next_key_start.at and pgbaton._add_interval(u.at, refill) > _next_key_start.at
                order by u.at
            ) as starts
        ) as w
    );
end;
$$;
