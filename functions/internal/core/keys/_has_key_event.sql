-- Whether a key has an event, or its queue has one that stands for several keys. Uses the caller's snapshot.
-- from_id: ignores the events below it.
create or replace function pgbaton._has_key_event(queue_id integer, singleton_key text, from_id bigint default null)
returns boolean
language plpgsql stable
as $$
begin
    return exists (
        select from pgbaton.baton_release as r
        where r.queue_id = _has_key_event.queue_id and r.singleton_key = _has_key_event.singleton_key
            and r.parent_id is null and coalesce(r.id >= from_id, true)
    ) or exists (
        select from pgbaton.baton_release as r
        where r.queue_id = _has_key_event.queue_id and r.singleton_key is null and coalesce(r.id >= from_id, true)
    );
end;
$$;
