-- Deletes the registrations of idle workers that are gone. names: sleeper ids.
create or replace function pgbaton._maintain_delete_dead_sleepers(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._dead_sleepers());
    end if;
    delete from pgbaton.sleeper as s where s.id = any (names::bigint[]);
    return jsonb '{}';
end;
$$;
