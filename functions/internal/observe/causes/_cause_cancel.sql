-- The _cause_action that cancels a job.
create or replace function pgbaton._cause_cancel(job_id bigint)
returns jsonb
language sql stable
as $$
    select pgbaton._cause_action('cancel_jobs', null, null, jsonb_build_object('job_ids', array[job_id]))
$$;
