-- A queue_info with only the stored limits of a queue. A burst is null unless it differs from its rate.
create or replace function pgbaton._queue_limits(queue_id integer)
returns pgbaton.queue_info
language plpgsql stable
as $$
declare
    v_info pgbaton.queue_info;
begin
    select
        min(l.size) filter (where l.kind = 'running'), nullif(min(l.size) filter (where l.kind = 'key'), 1),
        min(l.size) filter (where l.kind = 'rate'), min(l.refill) filter (where l.kind = 'rate'),
        min(l.size) filter (where l.kind = 'burst'), min(l.size) filter (where l.kind = 'key_rate'),
        min(l.refill) filter (where l.kind = 'key_rate'), min(l.size) filter (where l.kind = 'key_burst')
    into
        v_info.max_running, v_info.key_limit, v_info.rate_count, v_info.rate_interval, v_info.rate_burst,
        v_info.key_rate_count, v_info.key_rate_interval, v_info.key_rate_burst
    from pgbaton.queue_limit as l where l.queue_id = _queue_limits.queue_id;
    return v_info;
end;
$$;
