-- Where and when a retention task stopped, as _set_retention_cursor recorded it; null if there is no record.
create or replace function pgbaton._retention_cursor(kind text)
returns pgbaton.watermark
language plpgsql stable
as $$
begin
    return (select w from pgbaton.watermark as w where w.kind = _retention_cursor.kind limit 1);
end;
$$;
