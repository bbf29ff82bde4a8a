-- Runs one migration or repeatable script if it is pending.
do $upgrade$
begin
    if '@script@' = any (current_setting('pgbaton.pending_scripts')::text[]) then
        execute '@source@';
    end if;
end;
$upgrade$;
