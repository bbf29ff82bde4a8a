-- A finding for each queue that claims skip while a session changes it.
create or replace function pgbaton._find_queue_changes(queue_ids integer[])
returns setof pgbaton.finding
language plpgsql volatile
as $$
begin
    return query
    select f.*
    from pgbaton.queue as q
    cross join lateral pgbaton._why_queue_changes(q) as c (cause)
    cross join lateral pgbaton._finding(
        'queue change', q.name, null,
        format('No job of %s starts while a session changes the queue', pgbaton._subject_text(q.name)),
        advice => 'End the open transaction that makes or holds up the change.', cause => c.cause
    ) as f
    where (queue_ids is null or q.id = any (queue_ids)) and c.cause is not null;
end;
$$;
