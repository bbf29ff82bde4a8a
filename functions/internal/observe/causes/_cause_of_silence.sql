-- The cause for a leased job whose worker has stopped sending heartbeats; otherwise null.
create or replace function pgbaton._cause_of_silence(job_id bigint, span pgbaton.span, queue text)
returns pgbaton.wait_cause
language plpgsql volatile
as $$
declare
    v_since constant timestamptz := pgbaton._silent_since(
        span.worker_id, span.queue_id, span.claimed_at, pgbaton._now()
    );
    v_remedy record;
begin
    if v_since is null or span.lease_until is null then
        return null;
    end if;
    v_remedy := pgbaton._remedy_for_silence(span.worker_id);
    return pgbaton._wait_cause(
        'silent worker', job_id, queue,
        format('Job %s is held by worker %s, which is silent and may be dead', job_id, span.worker_id),
        coalesce(
            v_remedy.warning,
            'Wait until its lease expires, or release the jobs of the worker now; if it is alive, they may run twice.'
        ),
        pgbaton._cause_action(v_remedy.action, null, null, v_remedy.arguments), v_since, span.lease_until
    );
end;
$$;
