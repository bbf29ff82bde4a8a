-- Updates every queue's row for a change of grants, so that calls with an older snapshot raise 40001.
create or replace function pgbaton._touch_queues()
returns void
language plpgsql volatile
as $$
begin
    perform from pgbaton.queue as q order by q.id for no key update;
    -- Once in a transaction is enough, and each further version would slow down its next grant.
    update pgbaton.queue as q set is_paused = q.is_paused where q.xmin <> pg_current_xact_id()::xid;
end;
$$;
