-- Takes the producer locks of the keys that dead letters need for a retry (is_in_place) or a requeue, in lock order.
-- Returns for each the job that has the slot that it needs, or takes it earlier in the list. That is null for a free
-- slot, and the whole result is null if no policy limits these keys.
create or replace function pgbaton._lock_keys_to_revive(spans pgbaton.span[], is_in_place boolean)
returns bigint[]
language plpgsql volatile
as $$
declare
    v_queue record;
    v_is_limited boolean := false;
begin
    for v_queue in
        select s.queue_id as id, s.policy, array_agg(s.singleton_key) as keys
        from unnest(spans) as s
        where case
            when is_in_place
                then s.policy in ('stately', 'exclusive') or (s.key_position is not null and s.held_key is null)
            else (select q.policy <> 'standard' from pgbaton.queue as q where q.id = s.queue_id)
        end
        group by s.queue_id, s.policy
        order by s.queue_id
    loop
        perform pgbaton._lock_keys(v_queue.id, v_queue.keys);
        v_is_limited := v_is_limited or v_queue.policy in ('short', 'stately', 'exclusive');
    end loop;
    if v_is_limited is not true then
        return null;
    end if;
    return array(
        select coalesce(
            case when is_in_place then pgbaton._retry_obstacle(u.span) else (
                select o.lo from only pgbaton.span as o
                where o.queue_id = (u.span).queue_id and o.singleton_key = (u.span).singleton_key and o.slot = w.slot
            ) end,
            min((u.span).lo) filter (where w.slot is not null) over (
                partition by (u.span).queue_id, (u.span).singleton_key order by u.ordinal
                rows between unbounded preceding and 1 preceding
            )
        )
        from (select unnest(spans) as span, generate_series(1, cardinality(spans)) as ordinal) as u
        cross join lateral (
            select pgbaton._slot(
                (u.span).policy, case when is_in_place then 'retry'::pgbaton.job_state else 'pending' end, null,
                (u.span).attempt, null, null
            ) as slot
        ) as w
        order by u.ordinal
    );
end;
$$;
