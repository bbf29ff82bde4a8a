-- Whether each number in the text of an interval has a unit, or is part of a time such as 01:30:00. PostgreSQL takes
-- any other number for seconds or days.
create or replace function pgbaton._has_units(value text)
returns boolean
language sql immutable parallel safe
as $$ select regexp_replace(value, '[0-9]+:[0-9]+:[0-9.]+|[0-9.]+ *[A-Za-z]', '', 'g') !~ '[0-9]' $$;
