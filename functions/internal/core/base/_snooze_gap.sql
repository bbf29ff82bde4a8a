-- A pause that a snooze asks for continues the one before it if that ended less than this long ago. Must stay
-- inlinable.
create or replace function pgbaton._snooze_gap()
returns interval
language sql immutable
as $$
    select interval '15 minutes'
$$;
