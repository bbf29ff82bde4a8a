-- The cause for a concurrency limit of a tenant (null: of the queue) against which an expired lease or the job of a
-- silent worker counts; otherwise null. limit_name: such as "concurrency limit of 5".
create or replace function pgbaton._cause_of_lost_slot(
    job_id bigint, queue pgbaton.queue, tenant text, limit_name text
)
returns pgbaton.wait_cause
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_kind constant text := case when tenant is null then 'queue concurrency' else 'tenant concurrency' end;
    v_limit constant text := format(
        'the %s of %s"', limit_name, coalesce('its tenant "' || tenant, 'queue "' || queue.name)
    );
    v_lost record;
    v_cause pgbaton.wait_cause;
begin
    select s.lo, s.worker_id, s.lease_until into v_lost from pgbaton.held_span as s
    where s.queue_id = queue.id and case
        when _cause_of_lost_slot.tenant <> (select l.tenant from pgbaton.lane as l where l.id = s.lane_id) then false
        when s.lease_until < v_now then true
        else pgbaton._silent_since(s.worker_id, s.queue_id, s.claimed_at, v_now) is not null
    end
    order by s.lease_until < v_now, s.claimed_at, s.lo
    limit 1;
    if not found then
        return null;
    elsif v_lost.lease_until < v_now then
        return pgbaton._wait_cause(
            v_kind, job_id, queue.name, 'An expired lease counts against ' || v_limit, format(
                'Worker %s held job %s. A claim or maintenance recovers that job, so check that a worker is running.',
                v_lost.worker_id, v_lost.lo
            ), since => v_lost.lease_until
        );
    end if;
    v_cause := pgbaton._cause_of_silence(v_lost.lo, pgbaton._live_span(v_lost.lo), queue.name);
    if v_cause.kind is not null then
        v_cause.kind := v_kind;
        v_cause.job_id := job_id;
        v_cause.advice := v_cause.headline || '. ' || v_cause.advice;
        v_cause.headline := 'The jobs of a silent worker count against ' || v_limit;
    end if;
    return v_cause;
end;
$$;
