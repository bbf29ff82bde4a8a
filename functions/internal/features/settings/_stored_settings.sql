-- The settings, modes and limits of a queue as the audit log names them, with the own limits of one tenant or of all.
-- Each has a number to sort by, a name, and a value, a duration, or both for a rate.
create or replace function pgbaton._stored_settings(queue_id integer, tenant text, with_all_tenants boolean)
returns jsonb
language plpgsql stable
as $$
declare
    v_queue constant pgbaton.queue := (select q from pgbaton.queue as q where q.id = _stored_settings.queue_id);
begin
    return (
        select jsonb_agg(s)
        from (
            values
            (1, 'policy', v_queue.policy::text, null::interval),
            (2, 'on_exhausted', v_queue.on_exhausted::text, null),
            (3, 'max_attempts', v_queue.max_attempts::text, null),
            (4, 'retry_delay', null, v_queue.retry_delay),
            (5, 'retry_backoff', v_queue.retry_backoff::text, null),
            (6, 'retry_delay_max', null, v_queue.retry_delay_max),
            (7, 'backoff_schedule', v_queue.backoff_schedule::text, null),
            (8, 'lease', null, v_queue.lease),
            (9, 'retention', null, v_queue.retention),
            (10, 'dead_letter_retention', null, v_queue.dead_letter_retention),
            (11, 'max_lanes', v_queue.max_lanes::text, null),
            (12, 'description', to_jsonb(v_queue.description)::text, null),
            (13, 'longest_wait', null, pgbaton._own_longest_wait(queue_id)),
            (14, 'max_lost_leases', pgbaton._queue_setting(queue_id, 'max_lost_leases'), null),
            (15, 'keys_are_labels', pgbaton._are_labels(v_queue, 'keys')::text, null),
            (16, 'tenants', case
                when v_queue.has_tenants then 'on' when pgbaton._are_labels(v_queue, 'tenants') then 'off'
            end, null)
            union all
            select k.number, k.name, coalesce(l.size, k.default_size)::text, l.refill
            from (
                values
                (17, 'running'::pgbaton.limit_kind, 'max_running', null), (18, 'rate', 'rate', null),
                (19, 'burst', 'burst', null), (20, 'key', 'key_limit', 1), (21, 'key_rate', 'rate of each key', null),
                (22, 'key_burst', 'burst of each key', null)
            ) as k (number, kind, name, default_size)
            left join pgbaton.queue_limit as l on l.queue_id = v_queue.id and l.kind = k.kind
            union all
            select
                23, k.name || coalesce(' of tenant "' || nullif(l.tenant, '') || '"', ' of each tenant'),
                coalesce(k.size::text, 'unlimited'), k.duration
            from (
                select t.* from pgbaton.tenant_limit as t
                where t.queue_id = v_queue.id and t.tenant = _stored_settings.tenant
                union all
                select t.* from pgbaton.tenant_limit as t where t.queue_id = v_queue.id and with_all_tenants
            ) as l
            cross join lateral (
                values
                ('max_running', l.max_running, null, l.inherits_max_running),
                ('rate', l.rate_count, l.rate_interval, l.inherits_rate)
            ) as k (name, size, duration, is_inherited)
            where not k.is_inherited and (k.size is not null or l.tenant <> '')
        ) as s (number, name, value, duration)
    );
end;
$$;
