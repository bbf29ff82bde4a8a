-- Whether a worker's call must pass the lease token for a job of this queue. It must if running jobs hold a key or
-- count against a limit: a late call that ended a newer attempt would free those while that attempt still runs.
-- Only calls without a token get here, and no fast path takes those.
create or replace function pgbaton._needs_lease_token(queue_id integer)
returns boolean
language plpgsql stable
as $$
begin
    return exists (
        select from pgbaton.queue as q
        where q.id = _needs_lease_token.queue_id and (q.policy not in ('standard', 'short') or q.is_limited)
    );
end;
$$;
