-- The uncompressed size of a stored payload. Reads it only if it is compressed. Must stay inlinable.
create or replace function pgbaton._payload_bytes(payload jsonb)
returns integer
language sql stable parallel safe
as $$
    select pg_catalog.pg_column_size(
        case when pg_catalog.pg_column_compression(payload) is null then payload else payload #> '{}' end
    )
$$;
