-- Checks the arguments of a call that registers an idle worker. Raises 22004, 22023 or 2202E.
create or replace function pgbaton._check_wait(worker_id text, job_types text[], max_wait interval)
returns void
language plpgsql immutable parallel safe
as $$
begin
    perform pgbaton._check_claim(worker_id, job_types, 1, null);
    perform pgbaton._check_duration('max_wait', max_wait, false);
end;
$$;
