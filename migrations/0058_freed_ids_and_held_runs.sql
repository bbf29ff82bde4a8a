-- A dedup id remembers the job that freed it, and a schedule the run that waits for its key.
-- locks: schedule, dedup

alter table pgbaton.schedule add column held_run_at timestamptz;
alter table pgbaton.dedup add column freed_by bigint;
