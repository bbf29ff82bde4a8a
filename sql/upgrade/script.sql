-- Runs a section of a migration, or a repeatable script, if it is pending.
do $upgrade$
declare
    v_dependents text;
begin
    if '@script@' = any (current_setting('pgbaton.pending_scripts')::text[])
        and ('@mode@' <> 'unless replicated' or current_setting('pgbaton.is_subscriber') = 'false')
    then
        execute '@source@';
    end if;
exception
    -- PostgreSQL names them only in the detail, and advises CASCADE.
    when dependent_objects_still_exist then
        get stacked diagnostics v_dependents = pg_exception_detail;
        raise exception using
            errcode = 'dependent_objects_still_exist',
            message = format('these objects use what the upgrade replaces: %s', replace(v_dependents, E'\n', '; ')),
            hint = 'Nothing was changed. Drop them, upgrade, and create them again. The changelog lists what is gone.';
end;
$upgrade$;
