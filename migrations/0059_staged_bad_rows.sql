-- A staged chunk keeps the rows that were set aside, and a row of the inbox says when it was inserted.
-- locks: spark_chunk, inbox_row

alter table pgbaton.spark_chunk add column bad_rows jsonb[];
alter table pgbaton.inbox_row add column inserted_at timestamptz;
alter table pgbaton.inbox_row alter column inserted_at set default statement_timestamp();
