-- The holds. status: what job_statuses calls a due job under it. advice: for health(), if jobs wait long under it.
-- lacks_worker: no live worker takes the job. Must stay inlinable.
-- Not listed are "queue change" and "open transaction": their job is ready, and their advice names the sessions.
create or replace function pgbaton._hold_kinds()
returns table (hold text, status text, advice text, lacks_worker boolean)
language sql immutable
as $$
    select k.hold, k.status, k.advice, k.hold in ('no worker', 'other jobs', 'other tags') from (
        values
        ('running', 'running', null),
        ('silent worker', 'running',
            'the jobs of a silent worker count against max_running. If it is dead, '
            'pgbaton.mark_worker_unresponsive() releases them.'),
        ('failed', 'failed', null),
        ('paused queue', 'paused queue', null),
        ('paused key', 'paused key', null),
        ('dependency', 'dependency', null),
        ('key', 'key', null),
        ('backoff', 'backing_off', null),
        ('snooze', 'delayed', null),
        ('delay', 'delayed', null),
        ('key rate', 'delayed', null),
        ('queue pause', 'delayed', null),
        ('tenant pause', 'delayed', null),
        ('queue rate', 'rate limit',
            'the queue is at its rate limit, so more workers would not help. Jobs of a higher priority go first. '
            'pgbaton.set_queue_limits() changes the limit.'),
        ('queue concurrency', 'concurrency limit',
            'the queue is at max_running, so more workers would not help. Make sure that no running job hangs. '
            'pgbaton.set_queue_limits() changes the limit.'),
        ('tenant rate', 'rate limit',
            'the tenant is at its rate limit, so more workers would not help. pgbaton.set_tenant_limits() changes it.'),
        ('tenant concurrency', 'concurrency limit',
            'the tenant is at max_running, so more workers would not help. Make sure that no running job hangs. '
            'pgbaton.set_tenant_limits() changes the limit.'),
        ('no worker', 'ready', 'no worker is running. Start a worker.'),
        ('other jobs', 'ready', 'no live worker handles the queue and job type. Start a worker that does.'),
        ('other tags', 'ready', 'the live workers require other tags. Start a worker that matches the jobs.'),
        ('list', 'ready', 'a worker waits for a list to fill, or its event loop is blocked. Check max_wait.'),
        ('offered', 'ready', 'a limit is shared with other jobs. pgbaton.set_queue_limits() changes it.'),
        ('busy workers', 'ready',
            'the workers are busy. Add workers or capacity, unless their jobs hang, crash them or have slowed down. '
            'Set queue_capacity if another queue fills them, or give urgent jobs a higher priority. '
            'A shared limit keeps a start only for a worker that listens and has a free slot.'),
        ('idle workers', 'ready',
            'a worker subscribes, but does not claim. Its log says if it is stopping or above max_memory; '
            'if it gives no reason, restart it. '
            'If it polls and the queue has a limit, others can use that up: give it a direct listen_dsn.'),
        ('next claim', 'ready', 'no worker has asked for the jobs. Check that one handles their job types and tags.')
    ) as k (hold, status, advice)
$$;
