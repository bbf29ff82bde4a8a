-- Deletes the expired lock rows of idle keys, and keeps those of busy keys for another day.
-- names: each is a queue id, a space and the key.
create or replace function pgbaton._maintain_delete_idle_key_locks(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(100000);
    v_idle tid[];
    v_busy tid[];
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._found_rows(v_max_rows, array(
            select l.queue_id || ' ' || l.singleton_key from pgbaton.baton_lock as l
            where l.expires_at <= at
            order by l.expires_at
            limit v_max_rows
        )));
    end if;
    with expired as materialized (
        select l.* from unnest(names) as n (name)
        cross join lateral (
            select b.ctid as row_id, b.queue_id, b.singleton_key collate "default" from pgbaton.baton_lock as b
            where b.queue_id = split_part(n.name, ' ', 1)::integer
                and b.singleton_key = substr(n.name, strpos(n.name, ' ') + 1)
            for update skip locked
        ) as l
    ), uses as (
        select e.queue_id, e.singleton_key, e.row_id, exists (
            select from only pgbaton.span as s
            where s.queue_id = e.queue_id and s.singleton_key = e.singleton_key and s.slot is not null
            offset 0
        ) or exists (
            select from only pgbaton.span as s
            where s.queue_id = e.queue_id and s.singleton_key = e.singleton_key and s.state = 'waiting'
            offset 0
        ) as is_busy
        from expired as e
        union all
        -- Scheduled jobs of singleton queues are not indexed by key.
        select s.queue_id, s.singleton_key, null, true from only pgbaton.span as s
        where not s.ready and s.state in ('pending', 'retry', 'unknown_retry') and s.run_at is not null
            and s.policy = 'singleton' and exists (
                select from pgbaton.queue as q
                where q.policy = 'singleton' and q.id = any (array(select distinct e.queue_id from expired as e))
            )
    )
    select array_agg(k.row_id) filter (where not k.is_busy), array_agg(k.row_id) filter (where k.is_busy)
    into v_idle, v_busy
    from (
        select max(u.row_id) as row_id, bool_or(u.is_busy) as is_busy
        from uses as u group by u.queue_id, u.singleton_key
    ) as k
    where k.row_id is not null;
    update pgbaton.baton_lock as l set expires_at = at + interval '24 hours' where l.ctid = any (v_busy);
    perform pgbaton._delete_key_locks(v_idle);
    return jsonb '{}';
end;
$$;
