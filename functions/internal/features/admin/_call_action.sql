-- Calls the public single-job function for an action of act_on_jobs: retry, requeue, skip or delete.
create or replace function pgbaton._call_action(
    action text, queue text, job_id bigint, reason text, extra_attempts integer
)
returns void
language plpgsql volatile
as $$
begin
    case action
        when 'retry' then perform pgbaton.retry_job(queue, job_id, extra_attempts);
        when 'requeue' then perform pgbaton.requeue_dead_job(job_id);
        when 'skip' then perform pgbaton.skip_job(queue, job_id, reason);
        when 'delete' then perform pgbaton.delete_job(queue, job_id);
    end case;
end;
$$;
