-- An index of each queue's delayed jobs, and the age of the next job in samples.
-- locks: span, queue_sample
-- apply: concurrently
create index if not exists span_delayed_idx on pgbaton.span (queue_id, state, run_at)
where run_at is not null and not ready and lease_until is null;

-- apply: always
alter table pgbaton.queue_sample add column oldest_ready_seconds double precision;
alter type pgbaton.queue_history_point add attribute oldest_ready_seconds double precision;
