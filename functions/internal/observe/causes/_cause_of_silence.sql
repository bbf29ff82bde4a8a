-- The cause for a leased job whose worker has stopped sending heartbeats; otherwise null. It advises releasing the
-- worker's jobs, unless one of them has lost two leases before, and would probably kill the next worker too.
create or replace function pgbaton._cause_of_silence(job_id bigint, span pgbaton.span, queue text)
returns pgbaton.wait_cause
language plpgsql volatile
as $$
declare
    v_since constant timestamptz := pgbaton._silent_since(
        span.worker_id, span.queue_id, span.claimed_at, pgbaton._now()
    );
    v_advice text := 'Wait until its lease expires, or release the jobs of the worker now; if it is alive, they may '
        'run twice.';
    v_actions jsonb := pgbaton._cause_action(
        'mark_worker_unresponsive', null, null, jsonb_build_object('worker_id', span.worker_id)
    );
    v_allowed integer[];
    v_killer record;
begin
    if v_since is null or span.lease_until is null then
        return null;
    end if;
    if pgbaton._has_cohorts() then
        v_allowed := pgbaton._allowed_queues('monitor');
        select s.lo, j.losses into v_killer from pgbaton.held_span as s
        cross join lateral (
            select case
                when s.worker_id = (span).worker_id and s.state = 'active'
                    and (v_allowed is null or s.queue_id = any (v_allowed)) then pgbaton._lost_leases(s.lo)
            end
            offset 0
        ) as j (losses)
        where j.losses >= 2
        order by j.losses desc, s.lo
        limit 1;
        if found then
            v_advice := format(
                'Job %s has lost %s leases before, so it probably killed this worker. Do not release it; look at it, '
                'and cancel it.', v_killer.lo, v_killer.losses
            );
            v_actions := pgbaton._cause_action('get_job', null, v_killer.lo);
        end if;
    end if;
    return pgbaton._wait_cause(
        'silent worker', job_id, queue,
        format('Job %s is held by worker %s, which is silent and may be dead', job_id, span.worker_id),
        v_advice, v_actions, v_since, span.lease_until
    );
end;
$$;
