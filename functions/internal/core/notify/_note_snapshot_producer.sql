-- The part of _floor_for_waking for calls above READ COMMITTED.
create or replace function pgbaton._note_snapshot_producer()
returns bigint
language plpgsql volatile
as $$
begin
    perform setval('pgbaton.snapshot_notify_seq', greatest(date_part('epoch', pgbaton._now())::bigint, 1));
    return pgbaton._sleeper_floor();
end;
$$;
