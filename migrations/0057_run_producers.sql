-- A run remembers which role enqueued its jobs.
-- locks: enqueue_range
alter table pgbaton.enqueue_range add column producer text;
