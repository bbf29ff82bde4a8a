-- A dedup id that outlives its job remembers which work it stands for.
-- locks: dedup
alter table pgbaton.dedup add column erased_job_type text, add column erased_tenant text;
