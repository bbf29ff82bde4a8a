-- Deletes the suspects that have finished or permanently failed, and the rows of lease_failure and expired_retry that
-- are older than a day. Each call checks the next page of suspects, since live ones could otherwise use up its time.
create or replace function pgbaton._maintain_delete_old_failure_records(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
declare
    v_max_rows integer := pgbaton._row_limit_in_time(10000);
    v_after constant bigint := coalesce(pgbaton._repair_cursor('suspects')::bigint, 0);
    v_page constant bigint[] := array(
        select o.job_id from pgbaton.suspect_job as o where o.job_id > v_after order by o.job_id limit v_max_rows
    );
    v_count bigint;
begin
    delete from pgbaton.suspect_job as j
    where j.job_id = any (array(
        select o.job_id from pgbaton.suspect_job as o
        where o.job_id = any (v_page) and coalesce((pgbaton._live_span(o.job_id)).state = 'failed', true)
        for update skip locked
    ));
    perform pgbaton._note_work_left(found and cardinality(v_page) = v_max_rows);
    perform pgbaton._save_repair_cursor('suspects', to_jsonb(v_page[v_max_rows]));

    v_max_rows := pgbaton._row_limit_in_time(10000);
    delete from pgbaton.lease_failure as f
    where f.ctid = any (array(
        select o.ctid from pgbaton.lease_failure as o
        where o.failed_at < at - interval '24 hours'
        limit v_max_rows
        for update skip locked
    ));
    get diagnostics v_count = row_count;
    perform pgbaton._note_work_left(v_count = v_max_rows);

    v_max_rows := pgbaton._row_limit_in_time(10000);
    delete from pgbaton.expired_retry as r
    where r.ctid = any (array(
        select o.ctid from pgbaton.expired_retry as o
        where o.expired_at < at - interval '24 hours'
        order by o.expired_at
        limit v_max_rows
        for update skip locked
    ));
    get diagnostics v_count = row_count;
    perform pgbaton._note_work_left(v_count = v_max_rows);
    return jsonb '{}';
end;
$$;
