-- A job's row has what took further calls.
alter type pgbaton.job_info add attribute expires_at timestamptz, add attribute failed_at timestamptz;
alter type pgbaton.listed_job add attribute expires_at timestamptz, add attribute preview text;
alter type pgbaton.job_dependency add attribute job_type text;
drop function if exists pgbaton.job_deadlines, pgbaton.preview_payloads;
drop type if exists pgbaton.payload_preview;
