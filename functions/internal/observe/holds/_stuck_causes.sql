-- The causes that hold up the jobs of a live span until an operator acts, other than dependencies. Several can apply
-- at once. A pause does not affect a job that is already running. Always returns one row.
-- Must stay inlinable, so that a caller pays only for the columns that it evaluates.
create or replace function pgbaton._stuck_causes(span pgbaton.span)
returns table (is_failed boolean, is_queue_paused boolean, is_key_paused boolean)
language sql stable
as $$
    select
        (span).state = 'failed',
        (span).state not in ('active', 'cancelling')
        and (select q.is_paused from pgbaton.queue as q where q.id = (span).queue_id),
        (span).state not in ('active', 'cancelling') and exists (
            select from pgbaton.paused_key as k
            where k.queue_id = (span).queue_id and k.singleton_key = (span).singleton_key
            offset 0
        )
$$;
