-- Due jobs and events are found by tenant, older snapshots notice timed pauses, and the pauses of handlers expire from
-- the audit log.
-- locks: span, audit, baton_release, timed_pause
-- apply: concurrently
create index if not exists span_due_minute_idx on pgbaton.span (
    queue_id, state, date_bin('1 minute', run_at, '2000-01-01 00:00+00'), least(lane_id, 0), run_at
)
where run_at is not null and not ready and lease_until is null;

-- apply: concurrently
create index if not exists audit_handler_pause_idx on pgbaton.audit (queue, id)
where (job_id is not null and action in ('pause_tenant', 'pause_queue')) is true;

-- apply: always
drop index pgbaton.span_delayed_idx;
drop index pgbaton.baton_release_key_idx;
create index baton_release_key_idx on pgbaton.baton_release (queue_id, singleton_key, (id + 0));
alter table pgbaton.timed_pause add column added_by xid8;
create unique index timed_pause_added_idx on pgbaton.timed_pause (added_by, queue_id, tenant)
where added_by is not null;
