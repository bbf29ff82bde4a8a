-- The start of the wait for a list that a replaced job hands to its replacement; null if that wait has not begun at
-- this time. created_at and waits_since are those of the replaced job. Must stay inlinable.
create or replace function pgbaton._inherited_list_start(
    replaced pgbaton.span, created_at timestamptz, waits_since timestamptz, at timestamptz
)
returns timestamptz
language sql immutable parallel safe
as $$
    select case
        when (replaced).state = 'waiting'
            or (replaced).held_key is null and (replaced).policy in ('singleton', 'stately')
            then (replaced).changed_at
        when (replaced).run_at > at and ((replaced).changed_at < created_at) is not true then null
        else pgbaton._list_start(created_at, waits_since, (replaced).run_at, (replaced).changed_at, (replaced).held_key)
    end
$$;
