-- Deletes the failures that no worker took within a day.
create or replace function pgbaton._delete_lease_failures(at timestamptz)
returns void
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(10000);
    v_count bigint;
begin
    delete from pgbaton.lease_failure as f
    where f.ctid = any (array(
        select o.ctid from pgbaton.lease_failure as o
        where o.failed_at < at - interval '24 hours'
        limit v_max_rows
        for update skip locked
    ));
    get diagnostics v_count = row_count;
    perform pgbaton._note_work_left(v_count = v_max_rows);
end;
$$;
