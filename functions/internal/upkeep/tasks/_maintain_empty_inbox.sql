-- Truncates the table behind enqueue_inbox unless it is empty or in use. Never waits, but producers then wait until the
-- caller's transaction ends. While the table is in use, it deletes a bounded number of committed rows instead, since
-- its writers may always overlap.
create or replace function pgbaton._maintain_empty_inbox(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(500000);
    v_count bigint;
begin
    if pg_relation_size('pgbaton.inbox_row') = 0 then
        return jsonb '{}';
    end if;
    begin
        lock table pgbaton.inbox_row in access exclusive mode nowait;
    exception when lock_not_available then
        delete from pgbaton.inbox_row as r
        where r.ctid = any (array(select o.ctid from pgbaton.inbox_row as o limit v_max_rows));
        get diagnostics v_count = row_count;
        perform pgbaton._note_work_left(v_count = v_max_rows);
        return jsonb '{}';
    end;
    -- No writer is open, so every row has either become a job or been rolled back.
    truncate table pgbaton.inbox_row;
    return jsonb '{}';
end;
$$;
