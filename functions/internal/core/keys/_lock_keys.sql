-- Takes the producer locks of these keys in _key_order, until the transaction ends, so that key_position order is
-- commit order. A null key is the empty key.
-- Returns true if the caller has their baton locks too, because all rows are new and no other transaction sees them;
-- only under READ COMMITTED. Raises what _lock_unseen_key raises.
create or replace function pgbaton._lock_keys(queue_id integer, singleton_keys text[])
returns boolean
language plpgsql volatile
as $$
declare
    v_keys text[];
    v_half integer;
begin
    if cardinality(singleton_keys) = 1 and pgbaton._key_order(singleton_keys[1]) <> '' then
        v_keys := singleton_keys;
    else
        v_keys := array(
            select d.key from (select distinct coalesce(u.key, '') from (select unnest(singleton_keys)) as u (key))
                as d (key)
            order by pgbaton._key_order(d.key)
        );
    end if;
    if pgbaton._is_read_committed() or v_keys = '{}' then
        return pgbaton._lock_key_rows(queue_id, v_keys);
    elsif cardinality(v_keys) = 1 then
        perform pgbaton._lock_unseen_key(queue_id, v_keys[1]);
        return false;
    end if;
    begin
        if pgbaton._try_lock_key_rows(queue_id, v_keys) then
            return false;
        end if;
    exception when serialization_failure then
        null;
    end;
    -- Some key is locked or newer than the snapshot. Bisecting finds it without a subtransaction for every key.
    v_half := cardinality(v_keys) / 2;
    perform pgbaton._lock_keys(queue_id, v_keys[:v_half]);
    perform pgbaton._lock_keys(queue_id, v_keys[v_half + 1:]);
    return false;
end;
$$;
