-- The cause for a job that waits in its key. Usually it names the key's holder.
create or replace function pgbaton._cause_of_key(job pgbaton.job_info, span pgbaton.span)
returns pgbaton.wait_cause
language plpgsql volatile
as $$
declare
    v_holder constant pgbaton.span := pgbaton._key_holder(span.queue_id, job.singleton_key);
begin
    if v_holder.lo is null and pgbaton._is_at_key_limit(span.queue_id, coalesce(job.singleton_key, '')) then
        return pgbaton._wait_cause(
            'key limit', job.id, job.queue,
            format('Key "%s" of job %s has as many running jobs as it may', job.singleton_key, job.id),
            pgbaton._why_slots_are_full(
                span.queue_id, 'It starts when a running job of the key finishes.',
                key => coalesce(job.singleton_key, '')
            ),
            pgbaton._cause_action('set_queue_limits', job.queue, null, '{"key_limit": null}')
        );
    elsif v_holder.lo is null then
        return pgbaton._wait_cause(
            'key', job.id, job.queue,
            format('Job %s waits for key "%s", which no job holds', job.id, job.singleton_key),
            'The next claim passes it on once open producer transactions have finished. A claim above READ COMMITTED '
            'may be unable to, so if the wait lasts, run maintenance under READ COMMITTED.',
            pgbaton._cause_action('run_maintenance', null, null)
        );
    elsif v_holder.lease_until is not null and v_holder.lease_token = span.lease_token then
        return pgbaton._wait_cause(
            'key batch', job.id, job.queue,
            format('Job %s is in a key batch of worker "%s", behind job %s', job.id, v_holder.worker_id, v_holder.lo),
            'Until the batch ends, it can only be cancelled.', blocker_id => v_holder.lo
        );
    end if;
    return pgbaton._wait_cause(
        'key', job.id, job.queue,
        format('Job %s waits behind job %s of its key "%s"', job.id, v_holder.lo, job.singleton_key),
        (
            select format(
                'Job %s belongs to tenant "%s", so two tenants share this key. If that is a mistake, cancel the later '
                'jobs and enqueue them again with the tenant in their key.', v_holder.lo, l.tenant
            )
            from pgbaton.lane as l
            where l.id = v_holder.lane_id and l.tenant <> '' and l.tenant <> pgbaton._tenant_of(job.tags)
        ),
        blocker_id => v_holder.lo
    );
end;
$$;
