-- Microseconds since 1970, the unit of time watermarks. Must stay inlinable.
create or replace function pgbaton._micros(at timestamptz)
returns bigint
language sql stable parallel safe
as $$ select (extract(epoch from at) * 1000000)::bigint $$;
