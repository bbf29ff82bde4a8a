-- Whether there ever was a timed pause or a limit of a tenant. Until then, hot calls skip the work for both.
-- Must stay inlinable.
create or replace function pgbaton._has_timed_pauses_or_tenant_limits()
returns boolean
language sql volatile
as $$
    select pg_sequence_last_value('pgbaton.hold_seq') is not null
$$;
