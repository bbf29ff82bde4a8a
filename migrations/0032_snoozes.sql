-- Jobs and timed pauses record repeated snoozes, and autoscalers get their number.
-- locks: job_report, timed_pause
alter table pgbaton.job_report
add column snooze_attempt integer,
add column snooze_count bigint,
add column snoozed_since timestamptz;

alter table pgbaton.timed_pause
add column snoozed_since timestamptz,
add column previous_at timestamptz;

alter type pgbaton.job_info add attribute snooze_count bigint, add attribute snoozed_since timestamptz;

create type pgbaton.runnable_count as (
    queue text,
    jobs bigint
);
