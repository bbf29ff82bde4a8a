-- Checks a worker id and returns the queues that the caller may work on; null means all. Raises PB009, 22004 or 22023.
create or replace function pgbaton._authorize_worker(worker_id text)
returns integer[]
language plpgsql volatile
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('work');
begin
    if v_allowed = '{}' then
        perform pgbaton._require_some_queue('work');
    end if;
    perform pgbaton._check_worker_id(worker_id);
    return v_allowed;
end;
$$;
