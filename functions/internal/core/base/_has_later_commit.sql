-- Whether a transaction with a later id than this one has committed; also true if there are a thousand or more to
-- check. Assigns a transaction id.
create or replace function pgbaton._has_later_commit()
returns boolean
language plpgsql volatile
as $$
declare
    v_own constant bigint := pg_current_xact_id()::text::bigint;
begin
    for v_offset in 1 .. 1000 loop
        exit when pg_xact_status((v_own + v_offset)::text::xid8) = 'committed';
    end loop;
    return true;
exception when invalid_parameter_value then  -- raised for the first id that has not been assigned yet
    return false;
end;
$$;
