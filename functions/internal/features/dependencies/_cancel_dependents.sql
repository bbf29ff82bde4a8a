-- Cancels jobs because a parent did not complete. The caller has locked their spans.
create or replace function pgbaton._cancel_dependents(child_ids bigint[])
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._cancel(pgbaton._detach_jobs(child_ids, array['pending', 'waiting']::pgbaton.job_state[]));
    perform pgbaton._delete_waits(child_ids);
end;
$$;
