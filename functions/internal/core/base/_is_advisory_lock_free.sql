-- Whether no other session holds this advisory lock exclusively. Neither waits nor keeps a lock. Must stay inlinable.
create or replace function pgbaton._is_advisory_lock_free(class integer, id integer)
returns boolean
language sql volatile
as $$
    select case when pg_try_advisory_lock_shared(class, id) then pg_advisory_unlock_shared(class, id) else false end
$$;
