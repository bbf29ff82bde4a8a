-- Whether a leased retry must not wait in a worker: fewer than two attempts would remain after a crash, or the job has
-- lost a lease or been isolated before. So waiting costs a job one attempt at most, and brings none near to
-- max_lost_leases. Both tables are read, since a job that failed for good and was retried is not a suspect any more.
create or replace function pgbaton._is_unfit_retry(job_id bigint, options pgbaton.job_options, span pgbaton.span)
returns boolean
language plpgsql stable
as $$
begin
    return exists (
        select from pgbaton.queue as q
        where q.id = span.queue_id
            and span.attempt + 2 > pgbaton._max_attempts(options, q.max_attempts, span.extra_attempts)
    )
        or exists (select from pgbaton.suspect_job as s where s.job_id = _is_unfit_retry.job_id)
        or exists (select from pgbaton.lost_attempt as a where a.job_id = _is_unfit_retry.job_id);
end;
$$;
