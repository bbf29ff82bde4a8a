-- The next unassigned transaction id, as of this transaction's first call. A transaction with this id or a later one
-- began after this one. The snapshot's xmax would not do, because transactions above it may be running. Assigns no id
-- itself.
create or replace function pgbaton._next_xid()
returns bigint
language sql stable
as $$
    -- age() counts up to the next unassigned id, or to this transaction's id once it has one.
    select
        o.xid::text::bigint + age(o.xid::xid)
        + case when pg_current_xact_id_if_assigned() is null then 0 else 1 end
    from (select pg_snapshot_xmin(pg_current_snapshot()) as xid offset 0) as o
$$;
