-- Deletes the recorded starts of keys that have started no job for an interval of their rate.
-- names: each is a queue id, a space and the key.
create or replace function pgbaton._maintain_delete_old_key_starts(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(100000);
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._found_rows(v_max_rows, array(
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
        )));
    end if;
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
    return jsonb '{}';
end;
$$;
