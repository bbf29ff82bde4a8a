-- Stores where the named search continues; null starts it over. Writes nothing if that is unchanged.
create or replace function pgbaton._save_repair_cursor(name text, place jsonb)
returns void
language plpgsql volatile
as $$
begin
    insert into pgbaton.heal_place as p (queue_id, singleton_key, cursors)
    select 0, '', jsonb_build_object(name, place)
    where place is distinct from (select h.cursors -> name from pgbaton.heal_place as h)
    on conflict on constraint heal_place_pkey do update set cursors = jsonb_strip_nulls(p.cursors || excluded.cursors);
end;
$$;
