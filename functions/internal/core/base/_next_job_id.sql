-- The id for a new job, or for the first job of a batch. It is the session's next cached id, unless other sessions have
-- advanced the sequence by _max_id_lag. Must stay inlinable.
create or replace function pgbaton._next_job_id()
returns bigint
language sql volatile
as $$
    select case
        when nextval('pgbaton.job_id_seq') > pg_sequence_last_value('pgbaton.job_id_seq') - pgbaton._max_id_lag()
            then currval('pgbaton.job_id_seq')
        else pgbaton._skip_stale_job_ids()
    end
$$;
