-- The default lease of a queue. Unlike a subquery, a call costs nothing in a statement that does not reach it.
create or replace function pgbaton._queue_lease(queue_id integer)
returns interval
language plpgsql stable
as $$
begin
    return (select q.lease from pgbaton.queue as q where q.id = queue_id);
end;
$$;
