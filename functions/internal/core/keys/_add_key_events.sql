-- Leaves an event for each key, so that the next claim passes its baton, and wakes idle workers to make that claim.
-- Does nothing if queue_ids is null.
-- is_blocked: another transaction must end before a claim can decide. Workers are then only asked to watch for that.
create or replace function pgbaton._add_key_events(
    queue_ids integer[], singleton_keys text[], is_blocked boolean default false
)
returns void
language plpgsql volatile
as $$
begin
    if queue_ids is null then
        return;
    end if;
    insert into pgbaton.baton_release (queue_id, singleton_key)
    select u.queue_id, u.singleton_key from unnest(queue_ids, singleton_keys) as u (queue_id, singleton_key);
    perform pgbaton._wake_queues(queue_ids, 1, case when is_blocked then pgbaton._first_recheck_time() end);
    -- Nobody sees the event before the commit, which may be a producer's that found no idle worker.
    if not is_blocked and pgbaton._note_silent_producer(queue_ids[1], pgbaton._now(), false) then
        null;
    end if;
end;
$$;
