-- Job options for schedules, and schedules that are declared in code.
-- locks: schedule
alter table pgbaton.schedule
add column options pgbaton.job_options,
add column definitions bigint[],
add column declared_at timestamptz;
