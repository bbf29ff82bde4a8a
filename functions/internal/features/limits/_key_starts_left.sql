-- How many more jobs of a key its rate allows to start at that time; null without a key rate.
create or replace function pgbaton._key_starts_left(queue_id integer, singleton_key text, at timestamptz)
returns integer
language plpgsql stable
as $$
begin
    return (
        select min(greatest(0, l.size - (
            select count(*) from unnest(n.starts) as u (at)
            where u.at <= _key_starts_left.at and pgbaton._add_interval(u.at, l.refill) > _key_starts_left.at
        )))::integer
        from pgbaton.queue_limit as l
        left join (
            select k.starts from pgbaton.key_start as k
            where k.queue_id = _key_starts_left.queue_id and k.singleton_key = _key_starts_left.singleton_key
            order by k.queue_id desc, k.singleton_key desc, k.version desc
            limit 1
        ) as n on true
        where l.queue_id = _key_starts_left.queue_id and l.kind in ('key_rate', 'key_burst')
    );
end;
$$;
