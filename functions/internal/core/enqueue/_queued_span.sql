-- The span of the job that prevents another job of this key from being enqueued under the policies short, stately and
-- exclusive, if there is one. Must stay inlinable.
create or replace function pgbaton._queued_span(queue pgbaton.queue, singleton_key text)
returns setof pgbaton.span
language sql stable
as $$
    select s.* from only pgbaton.span as s
    where (queue).policy in ('short', 'stately', 'exclusive') and s.queue_id = (queue).id
        and s.singleton_key = coalesce(_queued_span.singleton_key, '')
        and s.slot = case when (queue).policy = 'exclusive' then 0 else -1 end
    offset 0
$$;
