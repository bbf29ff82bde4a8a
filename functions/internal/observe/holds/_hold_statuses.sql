-- The holds, and what job_statuses calls a due job under each. Must stay inlinable.
-- Not listed are "queue change" and "open transaction": their job is ready.
create or replace function pgbaton._hold_statuses()
returns table (hold text, status text)
language sql immutable
as $$
    values
    ('running', 'running'), ('silent worker', 'running'),
    ('failed', 'failed'), ('paused queue', 'paused queue'), ('paused key', 'paused key'),
    ('dependency', 'dependency'), ('key', 'key'), ('backoff', 'backing_off'),
    ('snooze', 'delayed'), ('delay', 'delayed'), ('key rate', 'delayed'),
    ('queue pause', 'delayed'), ('tenant pause', 'delayed'),
    ('queue rate', 'rate limit'), ('tenant rate', 'rate limit'),
    ('queue concurrency', 'concurrency limit'), ('tenant concurrency', 'concurrency limit'),
    ('no worker', 'ready'), ('other jobs', 'ready'), ('other tags', 'ready'), ('list', 'ready'), ('offered', 'ready'),
    ('busy workers', 'ready'), ('idle workers', 'ready'), ('next claim', 'ready')
$$;
