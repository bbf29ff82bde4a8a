-- Whether a span blocks its key: it holds the baton, and has failed or awaits a retry that is not claimable yet.
-- Must stay inlinable, so that callers can use the partial indexes of span.
create or replace function pgbaton._blocks_key(span pgbaton.span)
returns boolean
language sql immutable parallel safe
as $$ select (span).held_key is not null and (span).state in ('failed', 'retry') and not (span).ready $$;
