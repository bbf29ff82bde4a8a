-- A user's name for a message: in double quotes, and cut to 60 characters. Null for null.
create or replace function pgbaton._quoted(name text)
returns text
language plpgsql immutable parallel safe
as $$
begin
    return '"' || case when length(name) > 60 then left(name, 59) || '...' else name end || '"';
end;
$$;
