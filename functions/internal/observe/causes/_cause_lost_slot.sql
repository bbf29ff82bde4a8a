-- The cause for a concurrency limit of a tenant (null: of the queue) against which an expired lease or the job of a
-- silent worker counts; otherwise null. The sentence continues "Job 1 is claimable, but ".
create or replace function pgbaton._cause_lost_slot(job_id bigint, queue pgbaton.queue, tenant text)
returns pgbaton.cause
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_kind constant text := case when tenant is null then 'queue concurrency' else 'tenant concurrency' end;
    v_recovery constant text := 'A claim or maintenance recovers that job, so check that a worker is running.';
    v_lost record;
    v_limit text;
    v_silent pgbaton.cause;
begin
    select s.lo, s.worker_id, s.claimed_at, s.lease_until into v_lost from pgbaton.held_span as s
    where s.queue_id = queue.id and case
        when _cause_lost_slot.tenant <> (select l.tenant from pgbaton.lane as l where l.id = s.lane_id) then false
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
        select format('the concurrency limit of %s of its tenant "%s"', l.max_running, _cause_lost_slot.tenant)
        into v_limit
        from pgbaton._tenant_limit(queue.id, _cause_lost_slot.tenant) as l;
    end if;
    if v_lost.lease_until < v_now then
        return pgbaton._cause(
            v_kind, job_id, queue.name, 'An expired lease counts against ' || v_limit,
            format(
                'an expired lease counts against %s. Worker %s held job %s until %s. %s',
                v_limit, v_lost.worker_id, v_lost.lo, v_lost.lease_until, v_recovery
            ),
            format('Worker %s held job %s. %s', v_lost.worker_id, v_lost.lo, v_recovery), since => v_lost.lease_until
        );
    end if;
    v_silent := pgbaton._cause_silent(v_lost.lo, v_lost.worker_id, queue, v_lost.claimed_at, v_lost.lease_until);
    return pgbaton._cause(
        v_kind, job_id, queue.name, 'The jobs of a silent worker count against ' || v_limit,
        format('the jobs of a silent worker count against %s. ', v_limit) || v_silent.sentence,
        v_silent.headline || '. ' || v_silent.advice, v_silent.actions, v_silent.since, v_silent.until
    );
end;
$$;
