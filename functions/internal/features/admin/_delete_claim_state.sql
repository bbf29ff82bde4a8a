-- Deletes the rows of a queue that a claim can lock without holding any of its jobs: lanes, where their scans start,
-- and the usage of limits. max_wait is the lock_timeout for this call.
create or replace function pgbaton._delete_claim_state(queue pgbaton.queue, max_wait text)
returns void
language plpgsql volatile
set lock_timeout = '20ms'
as $$
begin
    perform set_config('lock_timeout', max_wait, true);  -- the set clause restores it on return
    delete from pgbaton.permit as p where p.queue_id = queue.id;
    delete from pgbaton.key_start as k where k.queue_id = queue.id;
    delete from pgbaton.tenant_usage as u where u.queue_id = queue.id;
    delete from pgbaton.watermark as w using pgbaton.lane as l
    where w.kind in ('lane', 'turn') and w.lane_id = l.id and l.queue_id = queue.id
        and (w.kind = 'lane' or pgbaton._is_tenant_lane(l.id));
    delete from pgbaton.watermark as w where w.kind = 'turn' and w.lane_id = queue.id;
    delete from pgbaton.retention_mark as m where m.queue_id = queue.id;
    delete from pgbaton.rewind as r using pgbaton.lane as l where r.lane_id = l.id and l.queue_id = queue.id;
    delete from pgbaton.lane as l where l.queue_id = queue.id;
end;
$$;
