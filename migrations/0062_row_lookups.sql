-- The functions with which map_rows inferred answers from dedup ids, and one that workers have as retry_first.
drop function if exists pgbaton.spark_lookup, pgbaton.spark_latest, pgbaton.spark_renew, pgbaton.spark_forget;
drop function if exists pgbaton.spark_retry_first;
