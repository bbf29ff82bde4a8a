-- Whether a waiting span is reserved by a key batch. The reservation lapses, without a write, when its lease no longer
-- holds the key. Must stay inlinable.
create or replace function pgbaton._is_reserved(
    state pgbaton.job_state, lease_token bigint, queue_id integer, singleton_key text
)
returns boolean
language sql volatile
as $$
    select case
        when lease_token is not null and state = 'waiting'
            then (pgbaton._leased_holder(queue_id, singleton_key, lease_token)).lo is not null
        else false
    end
$$;
