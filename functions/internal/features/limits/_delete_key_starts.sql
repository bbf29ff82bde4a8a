-- Deletes the recorded starts of these keys, given in the format of _old_key_starts, if the last one is at least an
-- interval of the key rate old. Skips locked rows.
create or replace function pgbaton._delete_key_starts(at timestamptz, names text[])
returns void
language plpgsql volatile
as $$
begin
    delete from pgbaton.key_start as k
    where k.ctid = any (array(
        select o.ctid
        from unnest(names) as n (name)
        cross join lateral (
            select q.queue_id, pgbaton._add_interval(at, -q.refill) as since from pgbaton.queue_limit as q
            where q.queue_id = split_part(n.name, ' ', 1)::integer and q.kind = 'key_rate'
            offset 0
        ) as l
        cross join lateral (
            -- Check the age again: the key may also have a newer row, from a claim that could not delete the old one.
            select s.ctid from pgbaton.key_start as s
            where s.queue_id = l.queue_id and s.singleton_key = substr(n.name, strpos(n.name, ' ') + 1)
                and s.last_at <= l.since
            for update skip locked
        ) as o
    ));
end;
$$;
