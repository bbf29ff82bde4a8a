-- What an event asks the next claim to check. Must stay inlinable.
create or replace function pgbaton._event_kind(entry pgbaton.baton_release)
returns text
language sql immutable parallel safe
as $$
    select case
        when entry.parent_id is not null then 'parent'  -- a job that others wait for may have finished
        when entry.singleton_key is not null then 'key'  -- the key may need a holder
        when entry.blockers is not null then 'deferred keys'  -- stands for rows of deferred_release
        else 'failed holders'  -- the failed jobs of the queue no longer block their keys
    end
$$;
