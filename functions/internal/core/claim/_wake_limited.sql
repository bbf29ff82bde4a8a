-- Notifies idle workers that places running jobs of these queues have finished or were released. Only limited queues
-- that now allow a start count. It wakes one worker for each freed slot, and one more among those that do not take
-- turns. Call it in a later statement than the one that freed the slots, so that it sees them as free.
create or replace function pgbaton._wake_limited(queue_ids integer[], places bigint)
returns void
language plpgsql volatile
as $$
declare
    v_sleepers_from bigint;
    v_queue record;
begin
    if not exists (select from pgbaton.queue as q where q.id = any (queue_ids) and q.is_limited) then
        return;
    end if;
    v_sleepers_from := pgbaton._sleeper_floor();
    -- Take the lock by which _is_seen_by_all recognizes this transaction, even if it wrote no span. Otherwise a worker
    -- that registers between the next statement and the commit would sleep through the jobs.
    lock table pgbaton.span in row exclusive mode;
    if not exists (  -- a row without queues has been woken
        select from pgbaton.sleeper as s where s.id >= v_sleepers_from and s.queue_ids is distinct from '{}'
    ) then
        return;
    end if;
    for v_queue in
        select q.id, q.policy from pgbaton.queue as q where q.id = any (queue_ids) and q.is_limited order by q.id
    loop
        perform pgbaton._wake_limited_queue(
            v_queue.id, v_queue.policy, null, max_sleepers => places + 1, jobs => places, are_freed => true
        );
    end loop;
end;
$$;
