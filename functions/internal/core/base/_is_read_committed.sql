-- Whether each statement gets a new snapshot. PostgreSQL treats READ UNCOMMITTED, which Spark's JDBC writer requests,
-- as READ COMMITTED. Must stay inlinable.
create or replace function pgbaton._is_read_committed()
returns boolean
language sql stable
as $$ select current_setting('transaction_isolation') in ('read committed', 'read uncommitted') $$;
