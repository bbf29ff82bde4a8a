-- Whether the caller is restricted to some queues for this action. For maintenance, which must continue while tables
-- are locked: it waits at most 200 ms for a lock.
create or replace function pgbaton._is_restricted(action text)
returns boolean
language plpgsql stable
set lock_timeout = '200ms'
as $$
begin
    return pgbaton._allowed_queues(action) is not null;
exception
    when lock_not_available then
        return true;  -- unknown, so assume that it is
end;
$$;
