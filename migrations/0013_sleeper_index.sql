-- Keeps scans of sleepers by id away from the index by worker.
-- locks: sleeper
drop index pgbaton.sleeper_worker_id_idx;
create index sleeper_worker_id_idx on pgbaton.sleeper (worker_id, id) where worker_id is not null;
