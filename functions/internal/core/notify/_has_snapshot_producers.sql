-- Whether a call above READ COMMITTED may have made jobs claimable in the day before at; null means no. It notifies
-- only the workers that its snapshot shows as idle. Must stay inlinable.
create or replace function pgbaton._has_snapshot_producers(at timestamptz)
returns boolean
language sql volatile
as $$
    select pg_sequence_last_value('pgbaton.snapshot_notify_seq') > date_part('epoch', at) - 86400
$$;
