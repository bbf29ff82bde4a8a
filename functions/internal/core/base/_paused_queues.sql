-- Those of these queues that have a timed pause; null if none. Claims treat them like queues at a rate limit.
create or replace function pgbaton._paused_queues(queue_ids integer[])
returns integer[]
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
begin
    return (
        select array_agg(q.id) from unnest(queue_ids) as q (id)
        cross join lateral pgbaton._paused_until(q.id, '', v_now) as p
    );
end;
$$;
