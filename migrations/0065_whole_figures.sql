-- The rows of a queue's figures, of a schedule and of the audit log gain the columns of other functions.
alter type pgbaton.live_stat add attribute ready_wait interval;
alter type pgbaton.queue_stat add attribute ready_wait interval;
alter type pgbaton.job_total
add attribute expired bigint,
add attribute expired_last_day bigint,
add attribute last_expired_at timestamptz;
alter type pgbaton.schedule_info
add attribute ended_job_id bigint,
add attribute ended_state pgbaton.job_state,
add attribute ended_resolution text,
add attribute ended_error text,
add attribute expired_runs integer;
alter type pgbaton.audit_entry add attribute change text;
drop function if exists pgbaton.ready_waits, pgbaton.expiry_stats, pgbaton.schedule_outcomes;
drop type if exists pgbaton.ready_wait, pgbaton.expiry_stat, pgbaton.schedule_outcome;
