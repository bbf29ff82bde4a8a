-- Whether any role is queue-restricted.
create or replace function pgbaton._has_grants()
returns boolean
language plpgsql stable
as $$
begin
    return exists (select from pgbaton.queue_grant);
end;
$$;
