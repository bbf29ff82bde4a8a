-- The shortest wait of a worker that checks for the commit of a silent producer. Must stay inlinable.
create or replace function pgbaton._first_recheck_time()
returns interval
language sql immutable
as $$
    select interval '0.004 seconds'
$$;
