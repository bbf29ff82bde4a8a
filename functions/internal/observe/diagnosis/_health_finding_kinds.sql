-- The kinds of findings in the order of their rank, with the severity and is_alert that they usually have. Findings are
-- sorted by severity first. harm: what an alert of this kind stands for; null if it never alerts. covered_by: a finding
-- that is no alert is left out beside one of these kinds. meaning: its sentence in the manual.
-- A kind without a severity is a check of health() that has no findings of its own. Its sentence is its headline.
create or replace function pgbaton._health_finding_kinds()
returns table (
    kind text, severity text, is_alert boolean, harm text, action text, covered_by text[], meaning text, headline text,
    rank bigint
)
language sql immutable
as $$
    select
        k.kind, k.severity, k.is_alert, k.harm, k.action, k.covered_by::text[], k.meaning,
        case when k.severity is null then k.meaning end, row_number() over ()
    from (
        values
        ('read-only', 'critical', true, 'database', null, null,
            'The primary refuses all writes. A standby, or a role that only reads, does not count.'),
        ('sequences', null, null, 'database', 'repair_sequences', null,
            'Sequences are behind the stored jobs, which stops all work'),
        ('queue change', 'critical', false, null, null, null,
            'No job starts while a session changes the queue.'),
        ('open transaction', 'critical', false, 'waiting', null, null,
            'A transaction has held up calls on a queue for ten seconds. It alerts after `longest_wait`.'),
        ('lost leases', 'warning', false, 'blocking', null, null,
            'Attempts were taken from their workers, and none has completed since, or it keeps happening. It alerts '
            'while a job that has lost three leases, the last within an hour or two leases, is still going to run.'),
        ('failures', 'critical', true, 'failing', null, null,
            'Four in five attempts of a job type or queue fail or are lost, on at least ten jobs. It alerts after 5 '
            'minutes, or when every attempt has failed for `longest_wait`, on at least three jobs. It ends when '
            'most attempts of the last minute succeed (of fewer than 20, the last three), or with a pause.'),
        ('no worker', 'critical', true, 'waiting', null, null,
            'No worker takes jobs that are due. It alerts after the queue''s `longest_wait`.'),
        ('silent worker', 'critical', false, null, null, null,
            'A worker holds jobs, and has sent no heartbeat for two minutes.'),
        ('expired after failing', 'warning', false, 'undone', null, null,
            'Jobs failed, and then missed their deadline. It alerts for 15 minutes.'),
        ('snoozes', 'critical', true, 'blocking', null, null,
            'Repeated snoozes have held up other jobs for `longest_wait`.'),
        ('paused queue', 'critical', false, 'waiting', null, null,
            'Jobs wait in a paused queue. It alerts after an hour, or after the queue''s own `longest_wait` if it '
            'has one.'),
        ('long job', 'warning', false, 'blocking', null, null,
            'A job has run for `longest_wait`, or every slot has been held for a minute and ten times as long as '
            'usual. It alerts once the next job of its key has waited for the queue''s `longest_wait`.'),
        ('limit', 'critical', true, 'waiting', null, null,
            'Jobs have waited under a limit for the queue''s `longest_wait`.'),
        ('backlog', 'critical', true, 'waiting', null, null,
            'Jobs have waited for their workers for the queue''s `longest_wait`.'),
        ('blocked keys', 'critical', true, 'blocking', null, null,
            'A dead letter blocks a key, or a job has waited for `longest_wait` behind a failing one.'),
        ('blocked jobs', 'warning', false, 'blocking', null, null,
            'Jobs cannot run because of a parent or a cycle. It alerts if one of them blocks a key.'),
        ('schedule', 'critical', true, 'undone', null, null,
            'A schedule is overdue, or its last job was refused.'),
        ('tenant failures', 'warning', false, null, null, null,
            'Every attempt of a tenant has failed for `longest_wait`, on at least three jobs.'),
        ('timed pause', 'warning', false, null, null, null,
            'A timed pause of a queue or tenant holds jobs, and is longer than `longest_wait`.'),
        ('paused key', 'warning', false, null, null, null,
            'Jobs wait in a paused key.'),
        ('delayed keys', 'warning', false, null, null, null,
            'A job has waited for `longest_wait` behind a delayed or snoozed one.'),
        ('snoozing jobs', 'warning', false, null, null, '{snoozes}',
            'At least three jobs have been snoozed again and again for `longest_wait`.'),
        ('skipped runs', 'warning', false, null, null, null,
            'The runs of a schedule are left out, because an older job has their key.'),
        ('stopped', 'warning', false, null, null, null,
            'A job type that usually arrives steadily has had no job for at least 15 minutes.'),
        ('expired', 'info', false, null, null, null,
            'Jobs missed their deadline in the last day, without having failed.'),
        ('stale workers', null, null, null, 'list_workers', '{silent worker}',
            'A worker that holds jobs has stopped sending heartbeats'),
        ('ended leases', null, null, null, 'run_maintenance', null,
            'Jobs with expired leases have not been recovered'),
        ('privileges', null, null, 'database', null, null,
            'A restore has left functions or tables open, or a restricted role missing'),
        ('transaction ids', null, null, 'database', null, null,
            'The database is running out of transaction ids'),
        ('id headroom', null, null, 'database', null, null,
            'A sequence is running out of values'),
        ('notify queue', null, null, 'database', null, null,
            'The server''s notification queue is filling up'),
        ('prepared transactions', null, null, 'database', null, null,
            'A prepared transaction has been left open'),
        ('oldest snapshot', null, null, 'database', null, null,
            'A long transaction holds back vacuum'),
        ('dead letters', 'warning', true, 'undone', null, null,
            'A job has become a dead letter in the last hour.'),
        ('maintenance', null, null, 'database', 'run_maintenance', null,
            'Maintenance has not run, or needs attention'),
        ('standbys', null, null, 'database', null, null,
            'A standby holds back vacuum'),
        ('replication slots', null, null, 'database', null, null,
            'A replication slot holds back vacuum'),
        ('dead rows', null, null, 'database', null, null,
            'Dead rows are piling up in the tables of live jobs'),
        ('broken keys', null, null, null, null, null,
            'A key had several jobs at once'),
        ('clock', null, null, null, null, null,
            'The server''s clock was set back'),
        ('setting', 'warning', false, null, null, null,
            'The parameter `pgbaton.longest_wait` is not a positive interval.'),
        ('retries', 'info', false, null, null, '{failures}',
            'Jobs are being retried.'),
        ('paused schedule', 'info', false, null, null, null,
            'A disabled schedule has begun to miss runs in the last week.'),
        ('list', 'info', false, null, null, null,
            'Jobs have waited `longest_wait` for a batch handler''s list to fill.'),
        ('old dead letters', 'info', false, null, null, null,
            'A queue has dead letters, all older than an hour.')
    ) as k (kind, severity, is_alert, harm, action, covered_by, meaning)
$$;
