-- Isolation of jobs that lose their leases, and reports of those that fail by it.
create sequence pgbaton.cohort_seq as bigint;

create table pgbaton.suspect_job (
    job_id bigint not null constraint suspect_job_pkey primary key,
    cohort bigint
);
create index suspect_job_cohort_idx on pgbaton.suspect_job (cohort) where cohort is not null;

create table pgbaton.lease_failure (
    job_id bigint not null,
    lease_token bigint not null,
    lease_until timestamptz not null,
    failed_at timestamptz not null,
    lane_id integer not null,
    attempt integer not null,
    constraint lease_failure_pkey primary key (lane_id, job_id, lease_token)
);
