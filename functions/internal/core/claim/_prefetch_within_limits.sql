-- Narrows the queues and the number of jobs that may wait in a worker, if some of queue_ids are in limited_ids. A
-- waiting job counts as running, so under max_running a claim may take a third of the places beyond its batch_size, if
-- that is at least ten. Under any other limit it may take none. The queues that allow the most jobs remain.
create or replace function pgbaton._prefetch_within_limits(
    limited_ids integer[], plain_ids integer[], filter pgbaton.worker_filter, batch_size integer,
    inout wanted integer, inout queue_ids integer[]
)
language plpgsql volatile
as $$
declare
    v_roomy_ids constant integer[] := array(
        select l.queue_id from pgbaton.queue_limit as l
        where l.queue_id = any (queue_ids) and (l.kind = 'running' and l.size >= batch_size + 30) is true
            and l.last_no = l.permits  -- otherwise the limit was lowered, and free permits may not be usable
            and not exists (
                select from pgbaton.queue_limit as o where o.queue_id = l.queue_id and o.kind <> l.kind offset 0
            )
            and not exists (select from pgbaton.tenant_limit as t where t.queue_id = l.queue_id offset 0)
    );
    v_is_alone constant boolean := cardinality(queue_ids) = 1;
    v_most integer;
    v_share integer;
    v_id integer;
begin
    queue_ids := nullif(array(select unnest(queue_ids) except select unnest(limited_ids)), '{}');
    v_most := case when queue_ids is null then least(wanted, 10) else wanted end;
    foreach v_id in array v_roomy_ids loop
        -- A queue without jobs is not worth reading its permits.
        continue when not (v_is_alone or pgbaton._has_ready_job(array[v_id], plain_ids, filter));
        v_share := (cardinality(
            (pgbaton._queues_with_capacity(array[v_id], array[v_id], batch_size + 3 * greatest(wanted, 10))).free
        ) - batch_size) / 3;
        if v_share >= 10 and v_share >= v_most then
            queue_ids := case when least(v_share, wanted) = v_most then queue_ids end || v_id;
            v_most := least(v_share, wanted);
        end if;
    end loop;
    wanted := v_most;
end;
$$;
