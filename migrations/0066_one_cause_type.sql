-- why_not_running prints the rows of wait_causes, so the internal functions return those.
do $$
declare
    v_function regprocedure;
begin
    for v_function in
        select p.oid from pg_proc as p
        where p.pronamespace = 'pgbaton'::regnamespace and starts_with(p.proname, '_')
            and array[to_regtype('pgbaton.cause'), to_regtype('pgbaton.cause[]')]::oid[]
                && (p.prorettype || p.proallargtypes)
    loop
        execute format('drop function %s', v_function);
    end loop;
end;
$$;
drop type if exists pgbaton.cause;
