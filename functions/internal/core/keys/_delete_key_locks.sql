-- Deletes these baton_lock rows, which the caller has locked, and their key_lock rows. Skips keys that a producer has
-- locked. Safe for any key, since missing rows are created again.
create or replace function pgbaton._delete_key_locks(baton_locks tid[])
returns void
language plpgsql volatile
as $$
begin
    with pairs as materialized (
        select b.ctid as baton_row, k.ctid as key_row
        from pgbaton.baton_lock as b
        cross join lateral (
            select l.ctid from pgbaton.key_lock as l
            where l.queue_id = b.queue_id and l.singleton_key = b.singleton_key
            for update skip locked
        ) as k
        where b.ctid = any (baton_locks)
    ), deleted as (
        delete from pgbaton.key_lock as l where l.ctid = any (array(select p.key_row from pairs as p))
    )
    delete from pgbaton.baton_lock as l where l.ctid = any (array(select p.baton_row from pairs as p));
end;
$$;
