-- The cause for a leased job whose worker has stopped sending heartbeats; otherwise null.
create or replace function pgbaton._cause_silent(
    job_id bigint, worker_id text, queue pgbaton.queue, claimed_at timestamptz, lease_until timestamptz
)
returns pgbaton.cause
language plpgsql volatile
as $$
declare
    v_since constant timestamptz := pgbaton._silent_since(worker_id, queue.id, claimed_at, pgbaton._now());
    v_remedy record;
begin
    if v_since is null then
        return null;
    end if;
    v_remedy := pgbaton._remedy_for_silence(worker_id);
    return pgbaton._cause(
        'silent worker', job_id, queue.name,
        format('Job %s is held by worker %s, which is silent and may be dead', job_id, worker_id),
        format(
            'Job %s is held by worker %s, which has been silent since %s and may be dead. Its lease expires at %s. %s',
            job_id, worker_id, v_since, lease_until, coalesce(v_remedy.warning, format(
                'Call pgbaton.mark_worker_unresponsive(%s) to release its jobs now; if it is alive, they may run '
                'twice.', pgbaton._literal(worker_id)
            ))
        ),
        coalesce(
            v_remedy.warning,
            'Wait until its lease expires, or release the jobs of the worker now; if it is alive, they may run twice.'
        ),
        pgbaton._cause_action(v_remedy.action, null, null, v_remedy.arguments),
        v_since, lease_until
    );
end;
$$;
