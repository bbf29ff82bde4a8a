-- Whether running jobs fill all key_limit slots of a key. No job of the key gets the baton until one of them stops
-- running.
create or replace function pgbaton._is_at_key_limit(queue_id integer, singleton_key text)
returns boolean
language plpgsql volatile
as $$
begin
    return exists (
        select from pgbaton._key_capacity(queue_id, singleton_key) as r (free_slots) where r.free_slots <= 0
    );
end;
$$;
