-- The first lease token of claims that asked for key batches. Other claims skip all batch handling by comparing their
-- token with it. Such tokens are exact in JavaScript numbers. Must stay inlinable.
create or replace function pgbaton._first_key_batch_token()
returns bigint
language sql immutable parallel safe
as $$ select 100000000000000 $$;
