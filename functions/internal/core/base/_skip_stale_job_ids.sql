-- Uses up the job ids that the session has cached, at most 63, and returns the first one of its next block.
create or replace function pgbaton._skip_stale_job_ids()
returns bigint
language plpgsql volatile
as $$
declare
    v_stale_until constant bigint := pg_sequence_last_value('pgbaton.job_id_seq') - pgbaton._max_id_lag();
    v_id bigint;
begin
    loop
        v_id := nextval('pgbaton.job_id_seq');
        exit when (v_id <= v_stale_until) is not true;
    end loop;
    return v_id;
end;
$$;
