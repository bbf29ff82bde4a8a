-- Locks and returns the keys that have started no job for an interval of their rate, at most 100,000.
-- Each element is the queue's id, a space and the key. Skips locked rows.
create or replace function pgbaton._old_key_starts(at timestamptz)
returns text[]
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(100000);
begin
    return pgbaton._found_rows(v_max_rows, array(
        select format('%s %s', l.queue_id, k.singleton_key)
        from pgbaton.queue_limit as l
        cross join lateral (
            select o.singleton_key from pgbaton.key_start as o
            where o.queue_id = l.queue_id and o.last_at <= pgbaton._add_interval(at, -l.refill)
            order by o.queue_id, o.last_at
            limit v_max_rows
            for update skip locked
        ) as k
        where l.kind = 'key_rate'
        limit v_max_rows
    ));
end;
$$;
