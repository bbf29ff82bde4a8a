-- A single job is announced to an idle worker with its lane, and the worker stays registered.
-- locks: sleeper
alter table pgbaton.sleeper add column filter_id bigint, add column announced_at timestamptz;
create sequence pgbaton.snapshot_notify_seq as bigint;
