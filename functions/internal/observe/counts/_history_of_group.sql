-- The history rows of one of _history_groups, from since to just before until. Must stay inlinable.
create or replace function pgbaton._history_of_group(group_id integer, since timestamptz, until timestamptz)
returns setof pgbaton.job_history
language sql stable
as $$
    select h.* from pgbaton.job_history as h
    where group_id > 0 and h.lane_id = group_id and h.finished_at >= since and h.finished_at < until
    union all
    select h.* from pgbaton.job_history as h
    where group_id < 0 and h.queue_id = -group_id and pgbaton._is_tenant_lane(h.lane_id) is true
        and h.finished_at >= since and h.finished_at < until
$$;
