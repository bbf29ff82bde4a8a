-- What _save_repair_cursor stored under this name, or null.
create or replace function pgbaton._repair_cursor(name text)
returns jsonb
language plpgsql stable
as $$
begin
    return (select p.cursors -> name from pgbaton.heal_place as p);
end;
$$;
