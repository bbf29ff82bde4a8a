-- Whether the limits of a queue without tenants admit all jobs of these lanes even without the places that this
-- transaction has just freed. Then none of them waits for those. lanes: all with a job, from _lane_heads.
-- False in any doubt, and if that takes more than 32 places.
create or replace function pgbaton._had_room(queue_id integer, lanes pgbaton.lanes, places bigint)
returns boolean
language plpgsql volatile
as $$
declare
    v_needed bigint;
    v_limit pgbaton.queue_limit;
begin
    select places + coalesce(sum(s.hi - s.lo + 1), 0) into v_needed
    from (
        select n.lo, n.hi from unnest(lanes.lane_ids, lanes.heads) as l (id, head)
        cross join lateral (
            (
                select r.lo, r.hi from pgbaton.ready_span as r
                where r.lane_id = l.id and r.position >= l.head
                order by r.lane_id, r.position
            )
            union all
            (
                select k.lo, k.hi from only pgbaton.span as k
                where k.lane_id = l.id and k.ready and k.position >= l.head
                order by k.lane_id, k.position
            )
        ) as n
        limit 32
    ) as s;
    if v_needed > 32 or not pgbaton._is_read_committed() then
        return false;
    end if;
    for v_limit in select l.* from pgbaton.queue_limit as l where l.queue_id = _had_room.queue_id loop
        if v_limit.kind not in ('running', 'rate', 'burst') or v_limit.last_no > v_limit.permits
            or v_limit.size < v_needed
        then
            return false;
        end if;
        perform from unnest(pgbaton._free_permits(v_limit, 0, v_needed)) as p
        having coalesce(sum(p.units - p.used), 0) < v_needed;
        if found then
            return false;
        end if;
    end loop;
    return true;
end;
$$;
