-- When a job is due that inherits a position at the time at: at its own run_at, or else when the replaced job was. With
-- debounce it is due that long from now, but at most max_wait after since, when the first job in the chain of
-- replacements was enqueued. Never in the past, which the scan for due jobs has covered. Must stay inlinable.
create or replace function pgbaton._replacement_time(
    run_at timestamptz, debounce interval, max_wait interval, inherited_at timestamptz, since timestamptz,
    at timestamptz
)
returns timestamptz
language sql immutable parallel safe
as $$
    select greatest(at, case
        when debounce is null then coalesce(run_at, inherited_at)
        else least(pgbaton._add_interval(at, debounce), pgbaton._add_interval(since, max_wait))
    end)
$$;
