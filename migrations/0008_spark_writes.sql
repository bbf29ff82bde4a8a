-- Staged chunks belong to a write, and a run is compared queue by queue.
-- locks: spark_chunk, enqueue_ledger
alter table pgbaton.spark_chunk add column write_id uuid;
alter table pgbaton.enqueue_ledger add column fingerprint text, add column origin text;
