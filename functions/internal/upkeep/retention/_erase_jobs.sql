-- Permanently deletes finished jobs, with their history, reports and errors.
create or replace function pgbaton._erase_jobs(job_ids bigint[])
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._detach_dedup_ids(job_ids);
    perform pgbaton._detach_history(job_ids);
    perform pgbaton._delete_job_data(job_ids);
end;
$$;
