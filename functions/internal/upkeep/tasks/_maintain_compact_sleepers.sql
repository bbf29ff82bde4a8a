-- Keeps scans of sleepers short.
create or replace function pgbaton._maintain_compact_sleepers(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
begin
    perform pgbaton._compact_sleepers();
    return jsonb '{}';
end;
$$;
