-- If _blocks_retried_job is true for the holder of a key, passes its baton to the earlier job. Never waits: if the
-- holder is locked, maintenance tries again.
create or replace function pgbaton._yield_to_retried(queue_id integer, singleton_key text)
returns void
language plpgsql volatile
as $$
declare
    v_holder constant pgbaton.span := pgbaton._key_holder(queue_id, singleton_key);
begin
    if not pgbaton._blocks_retried_job(v_holder) then
        return;
    end if;
    update only pgbaton.span as s set state = 'waiting', held_key = null, slot = null
    where s.lo = (
        select o.lo from only pgbaton.span as o
        where o.lo = v_holder.lo and o.run_at is not distinct from 'infinity' and o.held_key is not null
        for update skip locked
    );
    if found then
        perform pgbaton._pass_batons(array[queue_id], array[singleton_key], '{0}');
    end if;
end;
$$;
