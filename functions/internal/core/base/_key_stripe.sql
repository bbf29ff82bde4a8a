-- One of 256 hash buckets for a key, which Spark computes too in order to partition its rows. Must stay inlinable.
create or replace function pgbaton._key_stripe(singleton_key text)
returns integer
language sql stable parallel safe
as $$ select get_byte(sha256(convert_to(singleton_key, 'UTF8')), 0) $$;
