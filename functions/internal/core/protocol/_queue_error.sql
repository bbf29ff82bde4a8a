-- The SQLSTATE and message that say why the caller cannot claim from a queue; nulls if it can.
create or replace function pgbaton._queue_error(queue text, out code text, out message text)
language plpgsql stable
as $$
begin
    perform pgbaton._require_action(pgbaton._require_queue(queue), 'work');
exception when sqlstate 'PB001' or sqlstate 'PB009' then
    code := sqlstate;
    message := sqlerrm;
end;
$$;
