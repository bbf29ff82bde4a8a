-- Whether a solo job was ever assigned to a worker. Until then, claims skip _solo_limit. Must stay inlinable.
create or replace function pgbaton._has_solo_jobs()
returns boolean
language sql volatile
as $$ select pg_sequence_last_value('pgbaton.solo_seq') is not null $$;
