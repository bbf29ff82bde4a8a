-- Truncates the table behind enqueue_inbox unless it is empty or in use, and returns whether it did. Never waits, but
-- producers then wait until the caller's transaction ends. While the table is in use, it deletes a bounded number of
-- committed rows instead, since its writers may always overlap.
create or replace function pgbaton._empty_inbox()
returns boolean
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(500000);
    v_count bigint;
begin
    if pg_relation_size('pgbaton.inbox_row') = 0 then
        return false;
    end if;
    begin
        lock table pgbaton.inbox_row in access exclusive mode nowait;
    exception when lock_not_available then
        delete from pgbaton.inbox_row as r
        where r.ctid = any (array(select o.ctid from pgbaton.inbox_row as o limit v_max_rows));
        get diagnostics v_count = row_count;
        perform pgbaton._note_work_left(v_count = v_max_rows);
        return false;
    end;
    -- No writer is open, so every row has either become a job or been rolled back.
    truncate table pgbaton.inbox_row;
    return true;
end;
$$;
