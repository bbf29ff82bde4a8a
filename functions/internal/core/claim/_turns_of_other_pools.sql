-- The turns of a tenant from a place on that a claim of these lanes leaves to other workers, in order, for _end_turns.
-- They end with the claim's own when all workers compete for the queue's limit. Turns before the place wait for a busy
-- worker and stay, and the others go before the claim's own. So a fast pool puts off a slow one's turn only once.
create or replace function pgbaton._turns_of_other_pools(
    queue_id integer, priority integer, tenant text, place bigint, served_ids integer[], jobs bigint
)
returns pgbaton.taken_turn[]
language plpgsql stable
as $$
begin
    return array(
        select row(t.ring_id, t.lane_id, jobs, true, false, null)::pgbaton.taken_turn
        from (
            select null::integer as ring_id, j.lane_ids[1] as lane_id, j.position
            from pgbaton._joint_turns_of(queue_id, tenant, priority) as j
            where not j.lane_ids && served_ids
            union all
            select l.ring_id, l.id, f.position from pgbaton.lane as l
            cross join lateral (
                select n.position from pgbaton.turn as n
                where n.lane_id = l.id and n.position >= (select s.start from pgbaton._ring_start(l.ring_id) as s)
                order by n.lane_id, n.position
                limit 1
            ) as f
            where l.queue_id = _turns_of_other_pools.queue_id and l.tenant = _turns_of_other_pools.tenant
                and l.priority = _turns_of_other_pools.priority and (l.id <> all (served_ids)) is true
        ) as t
        where t.position >= place
        order by t.position
    );
end;
$$;
