-- Whether this transaction sees everything that has been committed so far. Always true under READ COMMITTED. Otherwise
-- it assigns a transaction id, and is false if the transaction already had one, if anything has committed since the
-- snapshot, or if the snapshot is a thousand transactions old.
create or replace function pgbaton._snapshot_is_current()
returns boolean
language plpgsql volatile
as $$
begin
    if pgbaton._is_read_committed() then
        return true;
    elsif pg_current_xact_id_if_assigned() is not null then
        return false;  -- later transactions cannot be enumerated
    end if;
    return not pgbaton._has_unseen_commit();
end;
$$;
