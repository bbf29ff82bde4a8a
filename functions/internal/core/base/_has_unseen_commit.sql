-- Whether an older transaction has committed since the snapshot of this one; also true if there are a thousand or more
-- to check. Meant for REPEATABLE READ and SERIALIZABLE. Assigns a transaction id.
create or replace function pgbaton._has_unseen_commit()
returns boolean
language plpgsql volatile
as $$
declare
    v_snapshot constant pg_snapshot := pg_current_snapshot();
    v_first constant bigint := pg_snapshot_xmax(v_snapshot)::text::bigint;
    v_own constant bigint := pg_current_xact_id()::text::bigint;
begin
    -- The snapshot misses the transactions that were running when it was taken, and all later ones.
    return v_own not between v_first and v_first + 999 or exists (
        select from (
            select pg_snapshot_xip(v_snapshot) as xid
            union all
            select n.xid::text::xid8 from generate_series(v_first, v_own - 1) as n (xid)
        ) as u
        where pg_xact_status(u.xid) = 'committed'
    );
end;
$$;
