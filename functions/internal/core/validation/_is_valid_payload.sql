-- Whether a payload has at most 16 MB, both stored and as text, 500 levels of nesting, and 4,000 digits before the
-- point of each number. Must stay inlinable.
create or replace function pgbaton._is_valid_payload(payload jsonb)
returns boolean
language sql stable parallel safe
as $$
    -- The array makes pg_column_size report the uncompressed size. A small value cannot be too deep, since each level
    -- takes eight bytes. Its text needs a check too, since a long number is stored compactly: 1e5000 takes ten bytes.
    select case
        when pg_catalog.pg_column_size(array[payload]) < 4000
            and pg_catalog.octet_length(payload::text) < 4000 then true
        else pgbaton._is_within_payload_limits(payload)
    end
$$;
