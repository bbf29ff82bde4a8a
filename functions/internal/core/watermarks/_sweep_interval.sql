-- How often claims and waits run _sweep. Must stay inlinable.
create or replace function pgbaton._sweep_interval()
returns interval
language sql immutable
as $$
    select interval '10 seconds'
$$;
