-- A worker says which job types it handles, so that no other worker takes their jobs for leftovers.
-- locks: worker
alter table pgbaton.worker add column subscriptions jsonb;
