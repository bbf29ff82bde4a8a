-- A user's name for a message: in double quotes, and cut to 60 characters. Null for null.
-- A DSN in the wrong place is not shown.
create or replace function pgbaton._quoted(name text)
returns text
language plpgsql immutable parallel safe
as $$
begin
    if left(name, 2000) collate "C" ~* '://[^/:]*:.*@|password *=' then
        return '(a text with a password)';
    end if;
    return '"' || case when length(name) > 60 then left(name, 59) || '...' else name end || '"';
end;
$$;
