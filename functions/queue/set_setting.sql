-- Stores a setting for all sessions. It needs no superuser.
-- longest_wait: how long a job may wait for a worker before health() and findings() report it; 15 minutes by default.
-- The parameter pgbaton.longest_wait overrides it. With queue, it overrides both for that queue, and also says how long
-- the queue may be paused.
-- max_lost_leases: with queue, as for create_queue; no limit by default.
-- name: longest_wait or max_lost_leases.
-- value: the new value; null restores the default.
-- queue: the queue that it applies to; only longest_wait can also be set without one.
-- Raises PB001, PB009, 22004 or 22023.
create or replace function pgbaton.set_setting(name text, value text default null, queue text default null)
returns void
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
as $$
declare
    v_queue pgbaton.queue;
    v_default constant text := case when queue is null then '15 minutes' end;
    v_old text;
begin
    perform pgbaton._check_setting(name, value, queue);
    if queue is null then
        perform pgbaton._require_all_queues('operate');
    else
        v_queue := pgbaton._lock_queue_row(queue);
        perform pgbaton._require_action(v_queue, 'operate');
    end if;
    -- Locks the setting and reads its value, also if it has no row yet.
    insert into pgbaton.setting as s (queue_id, name, value)
    values (coalesce(v_queue.id, 0), set_setting.name, coalesce(v_default, ''))
    on conflict on constraint setting_pkey do update set value = s.value
    returning nullif(s.value, '') into v_old;
    if value is null then
        delete from pgbaton.setting as s where s.queue_id = coalesce(v_queue.id, 0) and s.name = set_setting.name;
    else
        update pgbaton.setting as s set value = set_setting.value
        where s.queue_id = coalesce(v_queue.id, 0) and s.name = set_setting.name;
    end if;
    perform pgbaton._audit_change('set_setting', queue, format('%s = %s', name, coalesce(value, 'default')), case name
        when 'longest_wait' then pgbaton._change(
            name, pgbaton._positive_interval(v_old), pgbaton._positive_interval(coalesce(value, v_default))
        )
        else pgbaton._change(name, v_old, coalesce(value, v_default))
    end, changed_values => case name
        when 'longest_wait' then pgbaton._changed_value(
            name, null, pgbaton._positive_interval(v_old), null, pgbaton._positive_interval(coalesce(value, v_default))
        )
    end);
end;
$$;
