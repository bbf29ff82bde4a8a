-- Jobs that may be crashing their workers ---------------------------------------------------------
create sequence pgbaton.cohort_seq as bigint;
comment on sequence pgbaton.cohort_seq is 'Cohorts of suspect_job. Never used: no job was ever isolated.';

create table pgbaton.suspect_job (
    job_id bigint not null constraint suspect_job_pkey primary key,
    cohort bigint
);
create index suspect_job_cohort_idx on pgbaton.suspect_job (cohort) where cohort is not null;
comment on table pgbaton.suspect_job is 'Live jobs that have lost a lease. Maintenance deletes the rows of the others.';
comment on column pgbaton.suspect_job.job_id is 'The job.';
comment on column pgbaton.suspect_job.cohort is
'A worker holds jobs of one cohort at a time, and each has a span of its own. Null: not isolated yet.';

create table pgbaton.lease_failure (
    job_id bigint not null,
    lease_token bigint not null,
    lease_until timestamptz not null,
    failed_at timestamptz not null,
    lane_id integer not null,
    attempt integer not null,
    constraint lease_failure_pkey primary key (lane_id, job_id, lease_token)
);
comment on table pgbaton.lease_failure is
'Jobs that failed permanently by losing their lease, until take_lease_failures returns them, or for a day.';
comment on column pgbaton.lease_failure.job_id is 'The job.';
comment on column pgbaton.lease_failure.lease_token is 'Token of the lost lease.';
comment on column pgbaton.lease_failure.lease_until is 'End of that lease.';
comment on column pgbaton.lease_failure.failed_at is 'When the job failed.';
comment on column pgbaton.lease_failure.lane_id is 'Its lane.';
comment on column pgbaton.lease_failure.attempt is 'Its last attempt.';
