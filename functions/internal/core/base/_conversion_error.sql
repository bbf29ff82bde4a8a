-- PostgreSQL's message for a text that it cannot convert, with that text as _quoted shows it.
create or replace function pgbaton._conversion_error(message text)
returns text
language plpgsql immutable parallel safe
as $$
declare
    v_parts constant text[] := regexp_match(message, '^([^"]*)"(.*)"([^"]*)$');
begin
    return left(coalesce(v_parts[1] || pgbaton._quoted(v_parts[2]) || v_parts[3], message), 200);
end;
$$;
