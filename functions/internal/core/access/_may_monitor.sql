-- Whether the caller may read every job of a queue with job_outcomes.
create or replace function pgbaton._may_monitor(queue_id integer)
returns boolean
language plpgsql stable
as $$
begin
    return has_function_privilege(pgbaton._actor(), 'pgbaton.job_outcomes(bigint[])', 'execute')
        and (queue_id <> all (pgbaton._allowed_queues('monitor'))) is not true;
end;
$$;
