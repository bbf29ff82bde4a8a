-- The steps of a claim that come before the first write of its transaction, for calls that store outcomes first. Above
-- READ COMMITTED, the snapshot is then most likely still current for _process_events, and a horizon is cheaper to
-- record without a transaction id.
create or replace function pgbaton._prepare_claim(at timestamptz, has_outcomes boolean)
returns void
language plpgsql volatile
as $$
begin
    if not pgbaton._is_read_committed() then
        perform pgbaton._process_events();
    end if;
    if has_outcomes and pg_current_xact_id_if_assigned() is null and not pgbaton._maintained_recently(at) then
        perform pgbaton._record_watermarks_early(at);
    end if;
end;
$$;
