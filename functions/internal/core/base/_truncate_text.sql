-- Shortens a text to at most max_length characters. A shortened text ends with a note of its original length. Must stay
-- inlinable.
create or replace function pgbaton._truncate_text(value text, max_length integer)
returns text
language sql immutable parallel safe
as $$
    select case
        when pg_catalog.octet_length(value) > max_length and pg_catalog.length(value) > max_length
            then pg_catalog.left(value, max_length - 32)
                || ' … (cut, of '::text || pg_catalog.length(value)::text || ')'::text
        else value
    end
$$;
