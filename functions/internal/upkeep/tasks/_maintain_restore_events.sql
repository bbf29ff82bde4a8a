-- Restores the events that keys and dependent jobs still wait for.
create or replace function pgbaton._maintain_restore_events(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
begin
    perform pgbaton._restore_deferred_events();
    perform pgbaton._restore_holder_events(pgbaton._row_limit_in_time(2000));
    perform pgbaton._restore_parent_events(pgbaton._row_limit_in_time(2000));
    return jsonb '{}';
end;
$$;
