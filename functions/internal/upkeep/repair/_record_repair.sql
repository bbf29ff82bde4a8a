-- Writes a repair to the audit log, where health() finds it. Does nothing if amount is 0.
-- what: names no queue or key, because every monitoring role sees it.
create or replace function pgbaton._record_repair(what text, amount bigint)
returns void
language plpgsql volatile
as $$
begin
    if amount > 0 then
        perform pgbaton._audit('repair', null, null, null, format('%s: %s', what, amount));
    end if;
end;
$$;
