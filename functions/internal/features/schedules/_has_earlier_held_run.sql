-- Whether another schedule has waited for this key since before the schedule's held_run_at, and is still being run.
create or replace function pgbaton._has_earlier_held_run(schedule pgbaton.schedule, singleton_key text, at timestamptz)
returns boolean
language plpgsql stable
as $$
begin
    return exists (
        select from pgbaton.schedule as o
        where o.queue_id = schedule.queue_id
            and coalesce(o.singleton_key, '') = _has_earlier_held_run.singleton_key
            and o.name <> schedule.name and o.held_run_at = o.next_run_at and not o.is_paused and o.last_error is null
            and (o.held_run_at, o.name) < (schedule.held_run_at, schedule.name)
            and (o.declared_at < at - interval '1 minute') is not true
    );
end;
$$;
