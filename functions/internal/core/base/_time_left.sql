-- Real time until statement_timeout or transaction_timeout expires, whichever is first; null without either. It is
-- negative once run_maintenance has caught the statement's timeout. Must stay inlinable.
create or replace function pgbaton._time_left()
returns interval
language sql volatile
as $$
    select least(
        statement_timestamp() + nullif(current_setting('statement_timeout')::interval, '0'),
        transaction_timestamp() + nullif(current_setting('transaction_timeout', true)::interval, '0')
    ) - clock_timestamp()
$$;
