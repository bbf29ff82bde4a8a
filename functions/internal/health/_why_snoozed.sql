-- For why_not_running: says that a job that waits for a time has been snoozed repeatedly; otherwise null.
create or replace function pgbaton._why_snoozed(job_id bigint, span pgbaton.span)
returns text
language plpgsql volatile
as $$
begin
    return (
        select format('Job %s has been snoozed %s times since %s.', r.job_id, r.snooze_count, r.snoozed_since)
        from pgbaton.job_report as r
        where r.job_id = _why_snoozed.job_id and r.snooze_attempt = span.attempt + 1 and r.snooze_count > 1
    );
end;
$$;
