-- Chooses the key_limit slots in which these locked baton holders would run. Slots are numbered downwards from -101.
-- The choice cannot race, because only the holder of a key can start.
-- slots: one for each of los, in order; null where the queue is not in limited_ids or has no key_limit.
-- full_los: the spans that would take the last slot of their key. Both are null if no queue has a key_limit.
create or replace function pgbaton._free_key_slots(
    los bigint[], limited_ids integer[], out slots smallint[], out full_los bigint[]
)
language plpgsql volatile
as $$
declare
    v_limits record;
begin
    select array_agg(l.queue_id) as queue_ids, array_agg(l.size) as sizes into v_limits
    from pgbaton.queue_limit as l where l.queue_id = any (limited_ids) and l.kind = 'key';
    if v_limits.queue_ids is null then
        return;
    end if;
    select
        array_agg(
            case
                when k.size is null then null
                when k.taken = '{}' then -101
                else (
                    select (-100 - g.no)::smallint from generate_series(1, cardinality(k.taken) + 1) as g (no)
                    where (-100 - g.no) <> all (k.taken)
                    order by g.no
                    limit 1
                )
            end
            order by k.ordinal
        ),
        array_agg(k.lo) filter (where cardinality(k.taken) + 1 >= k.size)
    into slots, full_los
    from (
        select
            u.lo, u.ordinal,
            case
                when o.held_key is not null then v_limits.sizes[array_position(v_limits.queue_ids, o.queue_id)]
            end as size,
            array(
                select n.slot from only pgbaton.span as n
                where n.queue_id = o.queue_id and n.singleton_key = o.held_key and pgbaton._is_key_limit_slot(n.slot)
            ) as taken
        from unnest(los) with ordinality as u (lo, ordinal)
        cross join lateral (
            select i.queue_id, i.held_key from only pgbaton.span as i where i.lo = u.lo offset 0
        ) as o
        offset 0
    ) as k;
end;
$$;
