-- Deletes suspects that have finished or permanently failed, and old lease failures and expired retries. Each call
-- checks the next page of suspects, since those that are still live could otherwise use up its time.
create or replace function pgbaton._task_expire_suspects(at timestamptz)
returns void
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(10000);
    v_after constant bigint := coalesce(pgbaton._repair_cursor('suspects')::bigint, 0);
    v_page constant bigint[] := array(
        select o.job_id from pgbaton.suspect_job as o where o.job_id > v_after order by o.job_id limit v_max_rows
    );
begin
    delete from pgbaton.suspect_job as j
    where j.job_id = any (array(
        select o.job_id from pgbaton.suspect_job as o
        where o.job_id = any (v_page) and coalesce((pgbaton._live_span(o.job_id)).state = 'failed', true)
        for update skip locked
    ));
    perform pgbaton._note_work_left(found and cardinality(v_page) = v_max_rows);
    perform pgbaton._save_repair_cursor('suspects', to_jsonb(v_page[v_max_rows]));
    perform pgbaton._delete_lease_failures(at), pgbaton._delete_expired_retries(at);
end;
$$;
