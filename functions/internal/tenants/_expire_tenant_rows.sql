-- Deletes a bounded number of the pauses that have ended, and of the starts that no rate counts any more.
create or replace function pgbaton._expire_tenant_rows(at timestamptz)
returns void
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(500000);
    v_count bigint;
begin
    delete from pgbaton.timed_pause as p
    where p.ctid = any (array(
        select o.ctid from pgbaton.timed_pause as o where o.ends_at <= at and o.paused_at < o.ends_at
        order by o.ends_at
        limit v_max_rows
        for update skip locked
    ));
    get diagnostics v_count = row_count;
    perform pgbaton._note_work_left(v_count = v_max_rows);
    delete from pgbaton.tenant_start as s
    where s.ctid = any (array(
        select o.ctid from pgbaton.tenant_start as o where o.expires_at <= at
        order by o.expires_at
        limit v_max_rows
        for update skip locked
    ));
    get diagnostics v_count = row_count;
    perform pgbaton._note_work_left(v_count = v_max_rows);
end;
$$;
