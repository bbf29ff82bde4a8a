-- _lock_key_rows without waiting: returns false, with nothing locked, if another transaction has locked one of the
-- keys. An insert has no NOWAIT, hence the timeout.
create or replace function pgbaton._try_lock_key_rows(queue_id integer, singleton_keys text[])
returns boolean
language plpgsql volatile
set lock_timeout = '1ms'
as $$
begin
    perform pgbaton._lock_key_rows(queue_id, singleton_keys);
    return true;
exception when lock_not_available then
    return false;
end;
$$;
