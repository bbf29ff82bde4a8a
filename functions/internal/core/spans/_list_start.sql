-- When the max_wait of a list began for a job that was never claimed and waits behind no other job: the time at which
-- it could first have joined a list. The arguments are columns of its job and its span. Must stay inlinable.
create or replace function pgbaton._list_start(
    created_at timestamptz, waits_since timestamptz, run_at timestamptz, changed_at timestamptz, held_key text
)
returns timestamptz
language sql immutable parallel safe
as $$
    select case
        when changed_at < created_at then changed_at  -- inherited from a replaced job, so no later delay restarts it
        else greatest(
            coalesce(waits_since, created_at), changed_at,
            -- A job that replaces one in the backlog of its key gets its own enqueue time as run_at. That is no delay.
            case when held_key is null or run_at <> created_at then run_at end
        )
    end
$$;
