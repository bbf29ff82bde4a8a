-- Whether any job ever had a dependency or any queue a limit. Until then, hot calls skip the work for both.
-- The first use advances edge_seq, which every session sees at once, whatever its snapshot.
-- Must stay inlinable.
create or replace function pgbaton._has_dependencies_or_limits()
returns boolean
language sql volatile
as $$ select pg_sequence_last_value('pgbaton.edge_seq') is not null $$;
