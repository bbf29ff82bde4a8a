-- Raises 55000 if jobs between two offsets of ended_jobs_offset may not be visible to this snapshot yet. The caller
-- would otherwise skip them permanently.
create or replace function pgbaton._check_offset_reached(after jsonb, until jsonb)
returns void
language plpgsql stable
as $$
begin
    if (until ->> 'xid')::bigint > greatest(
        (after ->> 'xid')::bigint, pg_snapshot_xmin(pg_current_snapshot())::text::bigint
    ) then
        raise exception using
            errcode = 'object_not_in_prerequisite_state',
            message = format('until is %s, which is ahead of the snapshot of this transaction', until),
            hint = 'The transaction began earlier, or reads from a lagging replica. Read again in a new transaction.';
    end if;
end;
$$;
