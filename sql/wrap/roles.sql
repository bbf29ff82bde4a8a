-- Roles belong to the server, so they may exist already. They are optional: the owner needs none of them.
do $$
declare
    v_role text;
begin
    foreach v_role in array array['pgbaton_operator', 'pgbaton_producer', 'pgbaton_worker', 'pgbaton_monitor'] loop
        begin
            if not exists (select from pg_roles where rolname = v_role) then
                execute format('create role %I nologin', v_role);
            end if;
            if not pg_has_role(to_regrole('pgbaton_operator'), v_role, 'member') then
                execute format('grant %I to pgbaton_operator', v_role);
            end if;
        exception
            -- Another database of this server is installing concurrently.
            when duplicate_object or unique_violation then null;
            when insufficient_privilege then null;
        end;
    end loop;
end;
$$;
