create or replace function pgbaton.wait_for_jobs(
    worker_id text,
    queues text[] default null,
    job_types text[] default null,
    tags text[] default '{}',
    max_wait interval default '30 seconds',
    out channel text, out wait interval
)
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
begin
    select w.channel, w.wait into channel, wait
    from pgbaton._wait_for(worker_id, queues, job_types, null, pgbaton._normal_tags(tags), max_wait) as w;
end;
$$;
comment on function pgbaton.wait_for_jobs(text, text[], text[], text[], interval, out text, out interval) is
'Says that a worker goes to sleep until there is work for it. The worker calls this in its own transaction, sleeps for
wait or until it is notified on channel, and then calls this again or claims; when wait is 0, at once. The channel
stays the same for a role and worker_id: listen first, then call again.

A call that makes a job of the worker''s filter claimable, or due before the wait is over, notifies the worker in that
commit, once: until the worker calls again it gets no further notification.

wait ends at the next due time, at the end of a lease, or when a rate allows the next start in its queues; it is never
longer than max_wait (default: 30 s). It is 0.2 s at most on the first call after a claim or a notification, and as
long as an open transaction may make a job claimable without having seen that the worker sleeps.

It does the upkeep that a claim does.
Raises PB001, PB009, 2202E, 22004 or 22023.';
