-- The _history_groups that hold each job type of these queues. Must stay inlinable.
create or replace function pgbaton._groups_by_type(queue_ids integer[])
returns table (queue_id integer, job_type text, group_ids integer[])
language sql stable
as $$
    select
        l.queue_id, l.job_type,
        array_agg(distinct case when pgbaton._is_common_lane(l.id) then l.id else -l.queue_id end)
    from pgbaton.lane as l
    where l.queue_id = any (queue_ids) and l.tenant = ''
    group by l.queue_id, l.job_type
$$;
