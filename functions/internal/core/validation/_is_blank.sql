-- Whether a text is empty or has only Unicode's white space, whatever the locale. Must stay inlinable.
create or replace function pgbaton._is_blank(value text)
returns boolean
language sql immutable parallel safe
as $$
    select
        -- Spares most texts the pattern.
        value collate "C" not between '!' and '~'
        and value collate "C" !~ E'[^\\t-\\r \\u0085\\u00a0\\u1680\\u2000-\\u200a\\u2028\\u2029\\u202f\\u205f\\u3000]'
$$;
