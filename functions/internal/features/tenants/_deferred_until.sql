-- The first deferred turn of a lane after the given time, if there is one. Must stay inlinable.
create or replace function pgbaton._deferred_until(queue_id integer, lane_id integer, after timestamptz)
returns table (due_at timestamptz)
language sql stable
as $$
    select d.due_at from pgbaton.deferred_turn as d
    where d.queue_id = _deferred_until.queue_id and d.lane_id = _deferred_until.lane_id and d.due_at > after
    order by d.queue_id, d.lane_id, d.due_at
    limit 1
$$;
