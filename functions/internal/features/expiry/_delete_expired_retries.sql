-- Deletes the rows of expired_retry that are older than a day.
create or replace function pgbaton._delete_expired_retries(at timestamptz)
returns void
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(10000);
    v_count bigint;
begin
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
end;
$$;
