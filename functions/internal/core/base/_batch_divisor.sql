-- By how much run_maintenance has reduced the batches of the current step, because it reached statement_timeout
-- recently; otherwise 1. Must stay inlinable.
create or replace function pgbaton._batch_divisor()
returns integer
language sql stable
as $$
    -- No cast, since a session can set it to anything.
    select case current_setting('pgbaton.batch_divisor', true)
        when '8' then 8 when '64' then 64 when '512' then 512 when '4096' then 4096 when '32768' then 32768 else 1
    end
$$;
