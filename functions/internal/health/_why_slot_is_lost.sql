-- For why_not_running: explains a concurrency limit of a tenant (null: of the queue) against which an expired lease or
-- the job of a silent worker counts; otherwise null. Continues "Job 1 is claimable, but ".
create or replace function pgbaton._why_slot_is_lost(queue pgbaton.queue, tenant text)
returns text
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_lost record;
    v_limit text;
begin
    select s.lo, s.worker_id, s.claimed_at, s.lease_until into v_lost from pgbaton.held_span as s
    where s.queue_id = queue.id and case
        when _why_slot_is_lost.tenant <> (select l.tenant from pgbaton.lane as l where l.id = s.lane_id) then false
        when s.lease_until < v_now then true
        else pgbaton._silent_since(s.worker_id, s.queue_id, s.claimed_at, v_now) is not null
    end
    order by s.lease_until < v_now, s.claimed_at, s.lo
    limit 1;
    if not found then
        return null;
    elsif tenant is null then
        select format('the concurrency limit of %s of queue "%s"', l.size, queue.name) into v_limit
        from pgbaton.queue_limit as l where l.queue_id = queue.id and l.kind = 'running';
    else
        select format('the concurrency limit of %s of its tenant "%s"', l.max_running, _why_slot_is_lost.tenant)
        into v_limit
        from pgbaton._tenant_limit(queue.id, _why_slot_is_lost.tenant) as l;
    end if;
    if v_lost.lease_until < v_now then
        return format(
            'an expired lease counts against %s. Worker %s held job %s until %s. A claim or maintenance recovers that '
            'job, so check that a worker is running.', v_limit, v_lost.worker_id, v_lost.lo, v_lost.lease_until
        );
    end if;
    return format('the jobs of a silent worker count against %s. ', v_limit)
        || pgbaton._why_silent(v_lost.lo, v_lost.worker_id, queue.id, v_lost.claimed_at, v_lost.lease_until);
end;
$$;
