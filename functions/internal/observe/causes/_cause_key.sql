-- The cause for a job that waits in its key. Usually it names the key's holder, and its sentence explains that job too.
create or replace function pgbaton._cause_key(job pgbaton.job_info, queue pgbaton.queue)
returns pgbaton.cause
language plpgsql volatile
as $$
declare
    v_holder constant pgbaton.span := pgbaton._key_holder(queue.id, job.singleton_key);
    v_since constant timestamptz := coalesce(
        pgbaton._attempt_ended_at(v_holder.state, v_holder.claimed_at, v_holder.changed_at), v_holder.claimed_at
    );
    v_expires_at constant timestamptz := (
        select j.expires_at from pgbaton.job as j
        where j.id = v_holder.lo and v_holder.state in ('pending', 'retry', 'unknown_retry')
    );
    v_fact text := format('Job %s waits behind job %s of its key "%s"', job.id, v_holder.lo, job.singleton_key);
    v_advice text;
    v_of_holder pgbaton.cause;
begin
    if v_holder.lo is null and pgbaton._is_at_key_limit(queue.id, coalesce(job.singleton_key, '')) then
        v_fact := format(
            'Job %s is waiting: its key "%s" has reached the key_limit of queue "%s"', job.id, job.singleton_key,
            queue.name
        );
        v_advice := 'It starts when a running job of the key finishes.';
        return pgbaton._cause(
            'key limit', job.id, queue.name,
            format('Key "%s" of job %s has as many running jobs as it may', job.singleton_key, job.id),
            format('%s. %s Call pgbaton.set_queue_limits(%L, …) to change the limit.', v_fact, v_advice, queue.name),
            v_advice, pgbaton._cause_action('set_queue_limits', queue.name, null, '{"key_limit": null}')
        );
    elsif v_holder.lo is null then
        v_advice := 'The next claim passes it on once open producer transactions have finished.';
        return pgbaton._cause(
            'key', job.id, queue.name,
            format('Job %s waits for key "%s", which no job holds', job.id, job.singleton_key),
            format(
                'Job %s waits for the baton of key "%s", which no job holds. %s%s', job.id, job.singleton_key, v_advice,
                -- An old snapshot decides only about a key with a waiting FIFO job that was never claimed.
                case when queue.policy <> 'fifo' or job.claimed_at is not null then
                    ' A claim above READ COMMITTED may be unable to if anything has committed since its snapshot. '
                    'If all claims are like that, call pgbaton.run_maintenance() under READ COMMITTED.'
                end
            ),
            v_advice || ' If the wait lasts, run maintenance.', pgbaton._cause_action('run_maintenance', null, null)
        );
    elsif v_holder.lease_until is not null and v_holder.lease_token = (pgbaton._live_span(job.id)).lease_token then
        v_fact := format(
            'Job %s is in a key batch of worker "%s", behind job %s', job.id, v_holder.worker_id, v_holder.lo
        );
        v_advice := 'Until the batch ends, it can only be cancelled.';
        return pgbaton._cause(
            'key batch', job.id, queue.name, v_fact, v_fact || '. ' || v_advice, v_advice, blocker_id => v_holder.lo
        );
    elsif v_expires_at <= pgbaton._now() then
        v_advice := 'The key goes on when a claim or maintenance ends that job as expired.';
        return pgbaton._cause(
            'key', job.id, queue.name, v_fact,
            format('%s, which missed its deadline at %s. %s', v_fact, v_expires_at, v_advice), v_advice,
            blocker_id => v_holder.lo
        );
    end if;
    if v_holder.state = 'failed' then
        v_of_holder := pgbaton._cause_failed(v_holder, queue.name);
        v_of_holder.sentence := v_of_holder.sentence || '.';
    elsif v_holder.lease_until is null then
        v_of_holder := pgbaton._cause_delay(v_holder.lo, v_holder, queue.name);
    else
        v_of_holder := coalesce(
            pgbaton._cause_silent(v_holder.lo, v_holder.worker_id, queue, v_holder.claimed_at, v_holder.lease_until),
            pgbaton._cause_running(v_holder.lo, v_holder, queue.name)
        );
    end if;
    select format(
        'Job %s belongs to tenant "%s", so two tenants share this key. If that is a mistake, cancel the later '
        'jobs and enqueue them again with the tenant in their key.', v_holder.lo, l.tenant
    ) into v_advice
    from pgbaton.lane as l
    where l.id = v_holder.lane_id and l.tenant <> '' and l.tenant <> pgbaton._tenant_of(job.tags);
    return pgbaton._cause(
        'key', job.id, queue.name, v_fact,
        concat_ws(' ', format('%s, which is %s%s.', v_fact, v_holder.state, case
            when pgbaton._waits_for_parents(v_holder.run_at)
                then format(' and waits for other jobs, which pgbaton.why_not_running(%s) names', v_holder.lo)
            when v_holder.run_at >= v_expires_at then format(' and expires at %s, before it is due', v_expires_at)
            when v_holder.run_at > pgbaton._now() then format(' and runs not before %s', v_holder.run_at)
            when v_since is not null then format(' since %s', v_since)
        end), v_of_holder.sentence, pgbaton._why_holder_waits(job, queue, v_holder), v_advice),
        v_advice, blocker_id => v_holder.lo, named => v_of_holder.named
    );
end;
$$;
