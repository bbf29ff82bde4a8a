-- Whether a call could not notify idle workers in the day before at; null means no. They must then read their lanes
-- whenever they call. Must stay inlinable.
create or replace function pgbaton._has_skipped_notifications(at timestamptz)
returns boolean
language sql volatile
as $$
    select pg_sequence_last_value('pgbaton.skipped_notify_seq') > date_part('epoch', at) - 86400
$$;
