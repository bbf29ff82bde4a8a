-- Whether this transaction may have written a row with this xmin. Meant for REPEATABLE READ and SERIALIZABLE, where all
-- other visible rows have older ids. Must stay inlinable.
create or replace function pgbaton._may_be_own_row(short xid)
returns boolean
language sql stable
as $$
    -- Subtransactions have later ids than their parent.
    select coalesce(
        (short::text::bigint - pg_current_xact_id_if_assigned()::text::bigint) & 4294967295 < 2147483648, false
    )
$$;
