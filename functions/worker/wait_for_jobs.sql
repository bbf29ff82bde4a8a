-- Registers an idle worker for notifications. Call it in its own transaction, sleep for wait or until notified on
-- channel, and then claim or call it again; if wait is 0, do so immediately. The channel is constant for a role and
-- worker_id: listen first, then call again.
--
-- A transaction that makes a job matching the worker's filter claimable, or due before the wait is over, notifies the
-- worker on commit. The worker gets no further notification until it calls again.
--
-- wait lasts until the next due time, lease expiry, or start that a rate limit allows in its queues, and never exceeds
-- max_wait (30 s by default). It is at most 0.2 s on the first call after a claim or a notification, and while an open
-- transaction could make a job claimable without seeing the registration. If that job has a key, the wait begins at
-- 4 ms and grows. It is at most ten seconds while a long transaction may add a job that no notification leads to.
--
-- take_turns: a job wakes only one of the workers that pass true. The others are standbys, in case that worker does not
-- claim it. Their notifications carry a number of milliseconds: sleep at most that much longer, then claim or call
-- again. A standby may be notified repeatedly, and the earliest time counts. An empty payload means now. Likewise, the
-- wait of all but one of them ends up to 5 s after a due time. Pass true only while listening.
--
-- max_wait: the longest sleep. A job that is enqueued by a transaction that is open now may not notify.
-- channel: the one to listen on.
-- wait: the longest time to sleep; 0 if there is work now.
-- It does the same maintenance as a claim.
-- Raises PB001, PB009, 2202E, 22004 or 22023.
create or replace function pgbaton.wait_for_jobs(
    worker_id text,
    queues text[] default null,
    job_types text[] default null,
    tags text[] default '{}',
    max_wait interval default '30 seconds',
    take_turns boolean default false,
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
    from pgbaton._wait_for_work(
        worker_id, row(queues, null, job_types, null, pgbaton._normalize_tags(tags)), max_wait, take_turns
    ) as w;
end;
$$;
