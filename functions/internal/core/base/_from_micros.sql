-- The inverse of _micros. Must stay inlinable.
create or replace function pgbaton._from_micros(micros bigint)
returns timestamptz
language sql stable parallel safe
as $$ select timestamptz '1970-01-01 00:00:00+00' + micros * interval '1 microsecond' $$;
