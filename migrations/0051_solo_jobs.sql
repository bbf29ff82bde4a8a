-- A job runs alone before max_lost_leases can end it.
-- locks: suspect_job
alter table pgbaton.suspect_job add column worker_id text, add column role_name text, add column wait_until timestamptz;
create index suspect_job_worker_idx on pgbaton.suspect_job (worker_id) where worker_id is not null;
create sequence pgbaton.solo_seq as bigint;
