-- Whether the rate of a key allows no start until after the given time.
create or replace function pgbaton._is_key_rate_limited(queue_id integer, singleton_key text, until timestamptz)
returns boolean
language plpgsql stable
as $$
begin
    return exists (
        select from pgbaton.queue_limit as l
        where l.queue_id = _is_key_rate_limited.queue_id and l.kind in ('key_rate', 'key_burst')
            and pgbaton._next_key_start(l.queue_id, singleton_key, l.size, l.refill, pgbaton._now()) > until
    );
end;
$$;
