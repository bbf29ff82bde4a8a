-- Whether a span is the running job of a key batch, or was reserved behind one. Must stay inlinable.
create or replace function pgbaton._is_in_key_batch(span pgbaton.span)
returns boolean
language sql immutable
as $$
    select coalesce(
        span.lease_token >= pgbaton._first_key_batch_token() and span.policy is null and span.key_position is not null
        and (span.state in ('waiting', 'cancelling') or span.state = 'active' and span.held_key is not null), false
    )
$$;
