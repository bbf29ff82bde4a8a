-- Corrections: the payloads that retry_with_payload replaced.

create table pgbaton.job_correction (
    job_id bigint not null,
    changed_at timestamptz not null,
    ordinal integer not null,
    changed_by text not null,
    reason text,
    old_payload jsonb not null,
    constraint job_correction_pkey primary key (job_id, ordinal)
);
comment on table pgbaton.job_correction is
'One row for each change of a job''s payload. Unlike the audit log, it is deleted with the job.';
comment on column pgbaton.job_correction.job_id is 'Job id.';
comment on column pgbaton.job_correction.changed_at is 'When the payload was changed.';
comment on column pgbaton.job_correction.ordinal is 'Number of the change within its job, from 1.';
comment on column pgbaton.job_correction.changed_by is 'The role that changed it.';
comment on column pgbaton.job_correction.reason is 'The reason given; null for none.';
comment on column pgbaton.job_correction.old_payload is 'The payload before the change.';

create type pgbaton.payload_change as (
    job_id bigint,
    changed_at timestamptz,
    changed_by text,
    reason text,
    old_payload jsonb
);
comment on type pgbaton.payload_change is
'A correction of a job''s payload by retry_with_payload.
changed_by: the role that called.
May be null: reason.';
