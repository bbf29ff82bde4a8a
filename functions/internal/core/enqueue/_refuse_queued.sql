-- Raises PB006 because the queue's policy allows no further job of the key. job_id: the job that it already has.
create or replace function pgbaton._refuse_queued(queue pgbaton.queue, singleton_key text, job_id bigint)
returns void
language plpgsql volatile
as $$
begin
    raise exception using
        errcode = 'PB006',
        message = format(
            'queue "%s" (%s) already has a job of key "%s": job %s', queue.name, queue.policy,
            coalesce(singleton_key, ''), job_id
        ),
        hint = 'Pass on_duplicate => ''skip'' to get that job''s id instead, or use enqueue_jobs() to skip such jobs.';
end;
$$;
