-- For each tenant of a queue whose jobs a silent worker holds, the name of one such worker. The key '' stands for the
-- whole queue.
create or replace function pgbaton._silent_workers(queue_id integer, at timestamptz)
returns jsonb
language plpgsql stable
as $$
begin
    return (
        select coalesce(jsonb_object_agg(t.tenant, h.worker_id order by h.worker_id), '{}')
        from (
            select s.worker_id, s.lane_id from pgbaton.held_span as s
            where s.queue_id = _silent_workers.queue_id
            group by s.worker_id, s.lane_id
            having pgbaton._silent_since(s.worker_id, _silent_workers.queue_id, min(s.claimed_at), at) is not null
        ) as h
        cross join lateral (select n.tenant from pgbaton.lane as n where n.id = h.lane_id offset 0) as l
        cross join lateral unnest(array['', coalesce(l.tenant, '')]) as t (tenant)
    );
end;
$$;
