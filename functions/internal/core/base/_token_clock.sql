-- Where lease tokens continue when earlier ones may have been lost: 100,000 for each second since 2025, which is faster
-- than claims use them. It stops below _first_key_batch_token().
create or replace function pgbaton._token_clock()
returns bigint
language sql volatile
as $$ select least((pgbaton._micros(pgbaton._now()) - 1735689600000000) / 10, 90000000000000) $$;
