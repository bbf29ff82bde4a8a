-- The order in which keys are locked: by UTF-8 bytes, as Python and Spark sort text. Must stay inlinable.
create or replace function pgbaton._key_order(singleton_key text)
returns bytea
language sql stable parallel safe
as $$ select convert_to(coalesce(singleton_key, ''), 'UTF8') $$;
