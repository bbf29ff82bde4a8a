-- Whether a snapshot that has missed commits still shows if a key needs a holder. The caller has its baton lock.
-- Never waits, and keeps no lock.
create or replace function pgbaton._can_decide_key(queue_id integer, singleton_key text)
returns boolean
language plpgsql volatile
as $$
declare
    v_holder_id bigint;
    v_is_unchanged boolean := false;
begin
    if not exists (select from pgbaton._unclaimed_waiters(queue_id, singleton_key) offset 0) then
        return false;
    end if;
    v_holder_id := (pgbaton._key_holder(queue_id, singleton_key)).lo;
    if not exists (select from only pgbaton.span as s where s.lo = v_holder_id and s.xmax <> xid '0') then
        return true;  -- no holder, or one that no transaction has touched
    end if;
    -- The holder may have finished without seeing the waiting jobs. Locking its row then fails.
    begin
        v_is_unchanged := exists (select from only pgbaton.span as s where s.lo = v_holder_id for update skip locked);
        raise exception using errcode = 'PB000', message = 'releases the lock';
    exception when sqlstate 'PB000' or serialization_failure then
        return v_is_unchanged;
    end;
end;
$$;
