-- Runs _sweep, in full once every ten minutes.
create or replace function pgbaton._maintain_sweep(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
begin
    return pgbaton._sweep(is_full => not pgbaton._was_maintained(date_bin('10 minutes', at, 'epoch'), at));
end;
$$;
