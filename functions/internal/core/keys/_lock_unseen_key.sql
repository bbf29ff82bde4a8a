-- Takes the producer lock of a key under REPEATABLE READ or SERIALIZABLE. A row created after the snapshot cannot stay
-- locked, so an advisory lock replaces it. Raises 40001 beyond 256 such keys, which bounds the use of the lock table.
create or replace function pgbaton._lock_unseen_key(queue_id integer, singleton_key text)
returns void
language plpgsql volatile
as $$
declare
    v_id constant integer := hashtext(singleton_key) # queue_id;
    v_name constant text := queue_id || ' ' || singleton_key;
    v_held constant text[] := coalesce(nullif(current_setting('pgbaton.unseen_keys', true), ''), '{}');
begin
    if v_name = any (v_held) then
        return;  -- the next producer may hold the row by now, and be waiting for this transaction
    end if;
    loop
        begin
            perform pgbaton._lock_key_rows(queue_id, array[singleton_key]);
            return;
        exception when serialization_failure then
            if cardinality(v_held) >= 256 then
                raise exception using
                    errcode = 'serialization_failure',
                    message = 'more than 256 keys of this transaction were first used by concurrent transactions',
                    hint = 'Run the transaction again, or enqueue under READ COMMITTED.';
            end if;
        end;
        -- Other producers lock the row and then check the advisory lock. Here the order is reversed, so one of the two
        -- always notices the other.
        begin
            perform pg_advisory_xact_lock(pgbaton._advisory_class('unseen key'), v_id);
            begin
                exit when pgbaton._try_lock_key_rows(queue_id, array[singleton_key]);
            exception when serialization_failure then
                exit;  -- raised only once the row was free
            end;
            raise exception using errcode = 'PB000', message = 'another producer has the key';
        exception when sqlstate 'PB000' then
            continue;  -- the rollback has released the advisory lock
        end;
    end loop;
    perform set_config('pgbaton.unseen_keys', (v_held || v_name)::text, true);
end;
$$;
