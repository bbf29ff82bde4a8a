-- The spans of a queue that have a run_at and are neither claimable nor leased: the earliest max_rows in each of these
-- states. Within a minute, the spans of tenants come lane by lane. Must stay inlinable.
create or replace function pgbaton._delayed_spans(queue_id integer, states pgbaton.job_state[], max_rows integer)
returns setof pgbaton.span
language sql stable
as $$
    select s.*
    from unnest(states) as w (state)
    cross join lateral (
        select n.* from only pgbaton.span as n
        where n.queue_id = _delayed_spans.queue_id and n.state = w.state
            and n.run_at is not null and not n.ready and n.lease_until is null
        order by pgbaton._due_minute(n.run_at), least(n.lane_id, 0), n.run_at
        limit max_rows
    ) as s
$$;
