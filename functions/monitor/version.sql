-- Version of the installed pgbaton, such as 0.1.0.
create or replace function pgbaton.version()
returns text
language sql immutable parallel safe security definer
set search_path = pg_catalog, pg_temp
-- Installers read this body from the catalog: unlike a comment, it survives every dump.
as $$ select '@version@' /* build @build@ */ $$;
