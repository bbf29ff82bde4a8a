-- The cause for a dead letter. It names retry_job only if that call would succeed, and the job has not been killing
-- workers.
create or replace function pgbaton._cause_of_failure(span pgbaton.span, queue text)
returns pgbaton.wait_cause
language plpgsql volatile
as $$
declare
    v_successor_id constant bigint := pgbaton._superseded_by(span, is_in_place => true);
    v_other_id constant bigint := pgbaton._retry_obstacle(span);
    v_obstacle constant text := case
        when v_successor_id is not null then format('Job %s superseded it, so it cannot be retried.', v_successor_id)
        when v_other_id is not null
            then format('It cannot be retried until job %s of its key has finished.', v_other_id)
        when pgbaton._lost_leases(span.lo) >= 3
            and exists (select from pgbaton.lost_attempt as a where a.job_id = span.lo and a.attempt = span.attempt)
            then format('It has lost %s leases, so a retry may kill another worker.', pgbaton._lost_leases(span.lo))
    end;
begin
    return pgbaton._wait_cause(
        'failed', span.lo, queue,
        format('Job %s failed after %s', span.lo, pgbaton._count_text(span.attempt, 'attempt')),
        concat(
            coalesce(v_obstacle || ' Skip it to discard it.', 'Retry it if the cause is gone, or skip it.'),
            ' Key "' || span.held_key || '" waits for it.'
        ),
        case when v_obstacle is null then pgbaton._cause_action('retry_job', queue, span.lo) else '[]' end
        || pgbaton._cause_action('skip_job', queue, span.lo),
        since => span.changed_at, error => (select r.last_error from pgbaton.job_report as r where r.job_id = span.lo)
    );
end;
$$;
