-- A queue refuses the keys and tenants that it would ignore. One that already has some keeps them as labels.
-- locks: queue

-- Finds the queues with keyed jobs while calls go on, since no index lists them.
-- apply: before the locks
do $$
begin
    perform set_config('pgbaton.last_scanned_id', (select coalesce(max(j.id), 0) from pgbaton.job as j)::text, true);
    perform set_config('pgbaton.queues_with_keys', array(
        select distinct l.queue_id from pgbaton.lane as l
        where exists (select from pgbaton.queue as q where q.policy = 'standard')
            and l.id in (select j.lane_id from pgbaton.job as j where j.singleton_key is not null group by j.lane_id)
    )::text, true);
end;
$$;

-- apply: always
alter type pgbaton.queue_info add attribute keys_are_labels boolean, add attribute tenants_are_labels boolean;
drop function if exists pgbaton.ignores_keys;

-- apply: unless replicated
do $$
declare
    -- The lock has waited for the producers that were open during the scan. Their ids may be a little older.
    v_first_id constant bigint := current_setting('pgbaton.last_scanned_id')::bigint - 100000;
    v_with_keys constant integer[] := current_setting('pgbaton.queues_with_keys')::integer[] || array(
        select l.queue_id from pgbaton.lane as l
        where l.id = any (array(
            select distinct j.lane_id from pgbaton.job as j where j.id > v_first_id and j.singleton_key is not null
        ))
        union
        select s.queue_id from pgbaton.schedule as s where s.singleton_key is not null
        union
        select c.queue_id from pgbaton.spark_chunk as c where c.singleton_keys is not null
        union
        select s.queue_id from pgbaton.subscription as s  -- every published job has had a key
    );
    v_queue record;
begin
    with old as (
        delete from pgbaton.setting as s where s.name in ('key_warning', 'tenant_warning') returning s.*
    )
    insert into pgbaton.setting (queue_id, name, value)
    select o.queue_id, case o.name when 'key_warning' then 'keys' else 'tenants' end, 'labels'
    from old as o
    where o.value = 'off';

    for v_queue in
        select q.id, q.name, 'keys' as what, 'run the jobs of each key in order' as aim, 'set_fifo_mode' as action
        from pgbaton.queue as q
        where q.policy = 'standard' and q.id = any (v_with_keys)
        union all
        select q.id, q.name, 'tenants', 'let tenants take turns', 'set_tenant_mode'
        from pgbaton.queue as q
        where not q.has_tenants and exists (
            select from (
                select l.tags from pgbaton.lane as l where l.queue_id = q.id
                union all
                select s.tags from pgbaton.schedule as s where s.queue_id = q.id
                union all
                select unnest(c.tags)::text[] from pgbaton.spark_chunk as c where c.queue_id = q.id
            ) as u
            cross join unnest(u.tags) as t (tag)
            where t.tag like 'tenant:_%'
        )
        order by 2, 3
    loop
        insert into pgbaton.setting (queue_id, name, value) values (v_queue.id, v_queue.what, 'labels')
        on conflict do nothing;
        continue when not found;
        raise warning using
            message = format('queue "%s" has %s that it ignores, and keeps them as labels', v_queue.name, v_queue.what),
            hint = format('To %s, call pgbaton.%s(%L, true).', v_queue.aim, v_queue.action, v_queue.name);
    end loop;
end;
$$;
