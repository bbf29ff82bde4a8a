-- Formats a position in a search for blocked keys as the cursor that _parse_holder_cursor reads; null for no position.
-- Must stay inlinable.
create or replace function pgbaton._format_holder_cursor(place pgbaton.blocked_place)
returns text
language sql stable parallel safe
as $$
    select case when place.lo is not null then format(
        '%s/%s/%s/%s/%s', place.state, pgbaton._micros(place.at), place.queue_id, pgbaton._micros(place.changed_at),
        place.lo
    ) end
$$;
