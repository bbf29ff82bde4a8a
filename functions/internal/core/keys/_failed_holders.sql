-- The ids of a queue's failed jobs that hold a baton. Must stay inlinable.
create or replace function pgbaton._failed_holders(queue_id integer)
returns setof bigint
language sql stable
as $$
    select s.lo from only pgbaton.span as s
    where s.queue_id = _failed_holders.queue_id and s.state = 'failed' and not s.ready and s.run_at is null
        and s.held_key is not null
$$;
