-- For why_not_running: says that the worker of a leased job has stopped sending heartbeats; otherwise null.
create or replace function pgbaton._why_silent(
    job_id bigint, worker_id text, queue_id integer, claimed_at timestamptz, lease_until timestamptz
)
returns text
language plpgsql volatile
as $$
declare
    v_since constant timestamptz := pgbaton._silent_since(worker_id, queue_id, claimed_at, pgbaton._now());
begin
    return case when v_since is not null then format(
        'Job %s is held by worker %s, which has been silent since %s and may be dead. Its lease expires at %s. '
        'Call pgbaton.mark_worker_unresponsive(%s) to release its jobs now; if it is alive, they may run twice.',
        job_id, worker_id, v_since, lease_until, pgbaton._literal(worker_id)
    ) end;
end;
$$;
