-- The cause for a leased job. The sentence is only the advice, and is null if there is none.
create or replace function pgbaton._cause_running(job_id bigint, span pgbaton.span, queue text)
returns pgbaton.cause
language plpgsql volatile
as $$
declare
    v_advice constant text := pgbaton._why_long_running(span);
begin
    return pgbaton._cause(
        'running', job_id, queue, format('Job %s is running on worker %s', job_id, span.worker_id), v_advice,
        case when v_advice is not null then
            'It has run for a long time. If its handler hangs, restart the worker so that the job runs again, and '
            'give the handler a timeout.'
        end,
        since => span.claimed_at
    );
end;
$$;
