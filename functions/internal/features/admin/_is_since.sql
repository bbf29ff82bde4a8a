-- Whether a stored time was taken after began_at. One in the future was not: the clock has been set back. Must stay
-- inlinable.
create or replace function pgbaton._is_since(stored timestamptz, began_at timestamptz, at timestamptz)
returns boolean
language sql immutable parallel safe
as $$ select (stored > began_at and stored <= at) is true $$;
