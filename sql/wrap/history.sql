-- A view and not a table: it describes the schema, so it must follow schema-only dumps and stay out of data-only
-- restores, logical replication and test clean-ups.
create or replace view pgbaton.schema_history as
select s.script, s.checksum from jsonb_each_text('@checksums@'::jsonb) as s (script, checksum)
order by s.script;
comment on view pgbaton.schema_history is
'The numbered migrations and repeatable scripts that this database has, with their checksums.';
