-- open_ids: queue_ids without the queues of limited_ids whose limits allow no start now. free: the first free permits
-- of each of their limits, no more than most for each. Locks nothing, so _acquire_permits has the last word.
-- A timed pause of the queue allows no start either.
create or replace function pgbaton._queues_with_capacity(
    queue_ids integer[], limited_ids integer[], most bigint default 1, out open_ids integer[],
    out free pgbaton.permit[]
)
language plpgsql volatile
as $$
declare
    v_limit pgbaton.queue_limit;
    v_free pgbaton.permit[];
    v_is_open boolean;
    v_closed_ids integer[];
begin
    if pgbaton._has_timed_pauses_or_tenant_limits() then
        v_closed_ids := pgbaton._paused_queues(limited_ids);
    end if;
    for v_limit in
        select l.* from pgbaton.queue_limit as l
        where l.queue_id = any (limited_ids) and l.kind in ('running', 'rate', 'burst')
            and (l.queue_id = any (queue_ids)) is true
    loop
        v_free := pgbaton._free_permits(v_limit, 0, most);
        v_is_open := v_free <> '{}';
        -- After max_running was lowered, each job that runs on an excess permit cancels out a free one.
        if v_is_open and v_limit.last_no > v_limit.permits then
            v_is_open := (
                select count(*) filter (where h.used = 0 and h.no <= v_limit.permits)
                    > count(*) filter (where h.used > 0 and h.no > v_limit.permits)
                from pgbaton._permits(v_limit, pgbaton._now()) as h
            );
        end if;
        if v_is_open then
            free := free || v_free;
        else
            v_closed_ids := array_append(v_closed_ids, v_limit.queue_id);
        end if;
    end loop;
    if cardinality(v_closed_ids) > 1 then
        open_ids := array(select u.id from unnest(queue_ids) as u (id) where u.id not in (select unnest(v_closed_ids)));
    else
        open_ids := array_remove(queue_ids, v_closed_ids[1]);
    end if;
end;
$$;
