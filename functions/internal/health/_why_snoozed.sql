-- For why_not_running: says that a job that waits for a time has been snoozed repeatedly, and what to do if that has
-- held up its key for longer than longest_wait; otherwise null.
create or replace function pgbaton._why_snoozed(job_id bigint, span pgbaton.span)
returns text
language plpgsql volatile
as $$
declare
    v_before constant timestamptz := pgbaton._long_ago(pgbaton._now());
begin
    return (
        select format('Job %s has been snoozed %s times since %s.%s', r.job_id, r.snooze_count, r.snoozed_since, (
            select format(
                ' A snooze uses no attempt, so its key waits until the handler stops snoozing. '
                'Call pgbaton.cancel_jobs(job_ids => array[%s]) if it never will.', r.job_id
            )
            from pgbaton._next_in_key(span.queue_id, span.held_key) as n
            where greatest(n.since, r.snoozed_since) < v_before
        ))
        from pgbaton.job_report as r
        where r.job_id = _why_snoozed.job_id and r.snooze_attempt = span.attempt + 1 and r.snooze_count > 1
    );
end;
$$;
