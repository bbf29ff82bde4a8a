-- The full test of _is_valid_payload; null for null. It is not inlined, so that small payloads do not prepare it.
create or replace function pgbaton._is_within_payload_limits(payload jsonb)
returns boolean
language plpgsql stable parallel safe
as $$
begin
    return pg_column_size(array[payload]) <= 16777216
        and not jsonb_path_exists(payload, '$.**{501}')
        and not jsonb_path_exists(payload, '$.** ? (@ >= 1e4000 || @ <= -1e4000)')
        and pgbaton._is_printable(payload) and octet_length(payload::text) <= 16777216;
end;
$$;
