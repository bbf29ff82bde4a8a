-- Deletes the sleeper rows of this worker and the calling role. Skips locked rows, because a producer that is waking
-- the worker deletes them itself and may take long to commit.
create or replace function pgbaton._unregister_sleeper(worker_id text)
returns void
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._sleeper_floor();
begin
    -- Most claims find no row, and this check is cheaper than the delete.
    if exists (
        select from pgbaton.sleeper as s where s.worker_id = _unregister_sleeper.worker_id and s.id >= v_floor
    ) then
        delete from pgbaton.sleeper as s
        where s.id = any (array(
            select o.id from pgbaton.sleeper as o
            where o.worker_id = _unregister_sleeper.worker_id and o.id >= v_floor and o.role_name = pgbaton._actor()
            for update skip locked
        ));
    end if;
end;
$$;
