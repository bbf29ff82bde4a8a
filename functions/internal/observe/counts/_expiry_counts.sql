-- How many jobs of a queue missed their deadline: in all, and in the day before at. Must stay inlinable.
create or replace function pgbaton._expiry_counts(queue_id integer, at timestamptz)
returns table (jobs bigint, last_day bigint, last_expired_at timestamptz)
language sql stable
as $$
    select
        coalesce(sum(c.jobs), 0)::bigint,
        coalesce(sum(c.jobs) filter (where c.expired_at > at - interval '24 hours'), 0)::bigint, max(c.expired_at)
    from pgbaton.expiry_count as c
    where c.queue_id = _expiry_counts.queue_id
$$;
