-- Returns true, or raises 55000 before an id could be reused. Checks the tables on every call until a job id has been
-- allocated. After that it checks once per session, and not under SERIALIZABLE. Must stay inlinable.
create or replace function pgbaton._require_sequences()
returns boolean
language sql volatile
as $$
    select case
        when pg_sequence_last_value('pgbaton.job_id_seq') is null then pgbaton._check_sequences()
        when current_setting('pgbaton.sequences_checked', true) = 'on' then true
        -- Reading the last job would conflict with every other producer.
        when current_setting('transaction_isolation') = 'serializable' then true
        else pgbaton._check_sequences()
    end
$$;
