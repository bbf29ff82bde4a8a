-- Waits for a producer that has locked the key through _lock_unseen_key, and returns true. Call it with the key_lock
-- row locked. Must stay inlinable.
create or replace function pgbaton._await_unseen_key(queue_id integer, singleton_key text)
returns boolean
language sql volatile
as $$
    select case
        when pgbaton._is_advisory_lock_free(
            pgbaton._advisory_class('unseen key'), hashtext(singleton_key) # queue_id
        ) then true
        else pg_advisory_xact_lock_shared(
            pgbaton._advisory_class('unseen key'), hashtext(singleton_key) # queue_id
        ) is not null
    end
$$;
