-- Updates every queue's row for a change of grants, so that calls with an older snapshot raise 40001.
create or replace function pgbaton._touch_queues()
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._await_queue_row(q.name) from (select n.name from pgbaton.queue as n order by n.id offset 0) as q;
    -- Once in a transaction is enough, and each further version would slow down its next grant.
    update pgbaton.queue as q set is_paused = q.is_paused where q.xmin <> pg_current_xact_id()::xid;
end;
$$;
