-- Takes the policy lock of a queue exclusively, unless that takes more than 20 ms.
create or replace function pgbaton._try_queue_lock(queue text)
returns boolean
language plpgsql volatile
set lock_timeout = '20ms'
as $$
begin
    -- A short wait, since the producers of a busy queue always overlap.
    perform pg_advisory_xact_lock(pgbaton._advisory_class('queue policy'), hashtext(queue) & 255);
    return true;
exception
    when lock_not_available or deadlock_detected then return false;
end;
$$;
