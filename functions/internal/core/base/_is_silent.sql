-- Whether a worker with this last heartbeat has stopped sending them. False for one that never sent any.
create or replace function pgbaton._is_silent(heartbeat_at timestamptz, at timestamptz)
returns boolean
language sql stable
as $$
    select (heartbeat_at < at - interval '2 minutes') is true
$$;
