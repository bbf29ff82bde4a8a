-- Checks that the caller has a run with this id, and returns the ids of the queues in which the caller may read it,
-- null for all. Raises 42704 (no such run), 22004 or 22023.
create or replace function pgbaton._require_run(run_id text)
returns integer[]
language plpgsql stable
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('enqueue');
begin
    perform pgbaton._check_run_id(run_id);
    if not exists (
        select from pgbaton.enqueue_run as r
        where r.run_id = _require_run.run_id and r.queue_ids = coalesce(v_allowed, '{}')
    ) then
        raise exception using
            errcode = 'undefined_object',
            message = format('run %s does not exist', pgbaton._quoted(run_id)),
            hint = 'You enqueued no part of it, or it finished more than 30 days ago.';
    end if;
    return v_allowed;
end;
$$;
