-- The value that set_setting has stored for a queue; null if there is none.
create or replace function pgbaton._queue_setting(queue_id integer, name text)
returns text
language plpgsql stable
as $$
begin
    return (
        select s.value from pgbaton.setting as s
        where s.queue_id = _queue_setting.queue_id and s.name = _queue_setting.name
    );
end;
$$;
