-- Keeps scans of sleepers short. Call it for every sixteenth new id.
create or replace function pgbaton._tidy_sleepers()
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._compact_sleepers();
    delete from pgbaton.sleeper as s
    where s.id = any (array(select g.id::bigint from unnest(pgbaton._dead_sleepers()) as g (id)));
end;
$$;
