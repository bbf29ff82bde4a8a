-- A transaction id that is assigned now, and so is higher than that of every other open transaction. For a transaction
-- that already has an id, it is that of a subtransaction which has ended.
create or replace function pgbaton._new_xid()
returns xid8
language plpgsql volatile
as $$
declare
    v_own constant bigint := pg_current_xact_id_if_assigned()::text::bigint;
    v_short xid;
begin
    if v_own is null then
        return pg_current_xact_id();
    end if;
    -- Only a row that it has written shows the id of a subtransaction.
    begin
        insert into pgbaton.watermark as w (kind, lane_id, value, below_xid, recorded_at)
        values ('xid', 0, 0, '0', '-infinity')
        returning w.xmin into v_short;
        raise exception using errcode = 'PB000', message = 'removes the row';
    exception when sqlstate 'PB000' then
        return (v_own + ((v_short::text::bigint - v_own) & 4294967295))::text::xid8;
    end;
end;
$$;
