-- The row of a dedup id of 0.8.0, which first sent it under the text of its id, and with other values under
-- "sha256:ROW:VALUES", where ROW is the hash of that text.
create or replace function pgbaton._row_hash_of(dedup_id text)
returns bytea
language sql stable
as $$
    select case
        when dedup_id ~ '^sha256:[0-9a-f]{64}:[0-9a-f]{64}$' then decode(substr(dedup_id, 8, 64), 'hex')
        else sha256(convert_to(dedup_id, 'UTF8'))
    end
$$;
