-- Advances pause_xid_seq to the id of this transaction, for _require_pauses_seen and _require_timed_pauses_seen. Never
-- lowers it, and keeps no lock.
create or replace function pgbaton._record_pause()
returns void
language plpgsql volatile
as $$
begin
    perform pg_advisory_xact_lock(pgbaton._advisory_class('key pause'), 0);
    perform setval('pgbaton.pause_xid_seq', greatest(
        pg_sequence_last_value('pgbaton.pause_xid_seq'), pg_current_xact_id()::text::bigint
    ));
    raise exception using errcode = 'PB000', message = 'releases the lock';
exception when sqlstate 'PB000' then
    null;  -- setval is not rolled back
end;
$$;
