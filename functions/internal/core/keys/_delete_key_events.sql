-- Deletes the key events of a queue that is being dropped or taken out of order. Skips locked ones, because the claim
-- that processes them may be waiting for that change. The next claim finds nothing to do for them and deletes them.
create or replace function pgbaton._delete_key_events(queue_id integer)
returns void
language plpgsql volatile
as $$
begin
    delete from pgbaton.baton_release as r where r.id = any (array(
        select n.id from pgbaton.baton_release as n
        where n.queue_id = _delete_key_events.queue_id and n.parent_id is null
        for update skip locked
    ));
    delete from pgbaton.deferred_release as d where d.ctid = any (array(
        select n.ctid from pgbaton.deferred_release as n
        where n.queue_id = _delete_key_events.queue_id
        for update skip locked
    ));
end;
$$;
