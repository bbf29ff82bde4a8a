-- Whether any worker serves a queue: one subscribes to it, waits for its jobs, or holds one and is not silent.
create or replace function pgbaton._has_worker(queue pgbaton.queue, at timestamptz)
returns boolean
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._sleeper_floor();
begin
    return exists (select from pgbaton._live_workers(queue, null, at) as w where w.subscribes) or exists (
        select from pgbaton.sleeper as s
        where s.id >= v_floor and s.asleep_until > at - interval '1 minute'
            and (s.queue_ids is null or queue.id = any (s.queue_ids))
    ) or exists (
        select from pgbaton.held_span as s
        where s.queue_id = queue.id and pgbaton._silent_since(s.worker_id, s.queue_id, s.claimed_at, at) is null
    );
end;
$$;
