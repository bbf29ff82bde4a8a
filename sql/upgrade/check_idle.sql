-- A call that waits for the upgrade goes on in its old body, which cannot work with today's functions before 0.6.0.
do $$
begin
    if not current_setting('pgbaton.applied_scripts')::jsonb ? 'migrations/0039_setting_changes'
        and current_setting('pgbaton.is_subscriber') = 'false'
        and exists (
            select from pg_locks as l inner join pg_class as c on c.oid = l.relation
            where not l.granted and c.relnamespace = 'pgbaton'::regnamespace
                and l.database = (select d.oid from pg_database as d where d.datname = current_database())
        )
    then
        raise exception using
            errcode = 'object_not_in_prerequisite_state',
            message = 'a database older than pgbaton 0.6.0 cannot be upgraded while programs use it',
            hint = 'Stop the programs, or first upgrade with pgbaton 0.8.0, which needs no stop.';
    end if;
end;
$$;
