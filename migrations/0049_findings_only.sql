-- findings() has all that these said. In 0.6.0, internal functions returned outliers too.
drop function if exists pgbaton.health_notes, pgbaton.outliers;
do $$
declare
    v_function regprocedure;
begin
    for v_function in
        select p.oid from pg_proc as p
        where p.pronamespace = 'pgbaton'::regnamespace and starts_with(p.proname, '_')
            and p.prorettype = to_regtype('pgbaton.outlier')
    loop
        execute format('drop function %s', v_function);
    end loop;
end;
$$;
drop type if exists pgbaton.outlier;
