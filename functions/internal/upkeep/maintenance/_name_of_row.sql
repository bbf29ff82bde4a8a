-- The name under which health() and run_maintenance report a row that a task failed on.
create or replace function pgbaton._name_of_row(step text, name text)
returns text
language sql stable parallel safe
as $$ select format('%s "%s"', step, left(name, 200)) $$;
