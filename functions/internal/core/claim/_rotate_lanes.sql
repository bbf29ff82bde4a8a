-- Ends the turn of a tenant with several lanes, as far as possible before the lease, and returns the rest for
-- _end_turns. The lanes that were read go behind the others, and those that may have more jobs get one joint turn.
-- lane_ids, ring_ids, own_ids and positions: from _tenant_in_turn. jobs, lanes_read, empty_ids and short_ids: from
-- _pick_for_tenant. is_capped: the tenant can start no more jobs. is_locked: false if another claim moves its turn.
create or replace function pgbaton._rotate_lanes(
    queue_id integer, priority integer, tenant text, lane_ids integer[], ring_ids integer[], own_ids integer[],
    positions bigint[], jobs bigint, lanes_read integer, empty_ids integer[], short_ids integer[],
    usage pgbaton.tenant_usage, is_capped boolean, is_locked boolean
)
returns pgbaton.taken_turn[]
language plpgsql volatile
as $$
declare
    v_unread constant integer := cardinality(lane_ids) - lanes_read;
    v_lane_ids constant integer[] := lane_ids[lanes_read + 1:] || lane_ids[:lanes_read];
    v_ring_ids constant integer[] := ring_ids[lanes_read + 1:] || ring_ids[:lanes_read];
    v_spent_ids constant integer[] := empty_ids || short_ids;
    v_joined_ids integer[];
begin
    if is_locked and is_capped then  -- _end_turns retires the turns as they are
        v_joined_ids := case when positions <> '{}' then v_lane_ids end;
    elsif is_locked then
        if positions <> '{}' then
            perform pgbaton._split_joint_turns(queue_id, priority, positions, v_lane_ids);
        end if;
        if cardinality(v_lane_ids) - cardinality(v_spent_ids) > 1 and pgbaton._is_read_committed() then
            select pgbaton._join_turns(queue_id, priority, tenant, array_agg(u.id), array_agg(u.ring_id), own_ids)
            into v_joined_ids
            from unnest(v_lane_ids, v_ring_ids) as u (id, ring_id)
            where u.id <> all (v_spent_ids);
        end if;
    end if;
    return array(
        select t.turn from (
            select u.ordinal, row(
                u.ring_id, u.id, jobs, is_locked and n.needs_turn, is_capped or u.id = any (v_spent_ids),
                case when n.was_served then usage end
            )::pgbaton.taken_turn as turn
            from unnest(v_lane_ids, v_ring_ids) with ordinality as u (id, ring_id, ordinal)
            cross join lateral (
                select
                    u.ordinal > v_unread and u.id <> all (empty_ids) as was_served,
                    case  -- nobody relies on a joint turn, so an empty lane simply drops out of it
                        when is_capped or u.id = any (empty_ids) then u.id = any (own_ids)
                        else (u.id = any (v_joined_ids)) is not true
                    end as needs_turn
            ) as n
            where n.needs_turn or n.was_served or u.id = any (own_ids)
            union all
            select
                -- The joint turn sorts among the ordinals of v_lane_ids: 1 to v_unread for the unread lanes, then those
                -- that were read. If one of its own was read it goes between the two groups, hence the half.
                case
                    when v_joined_ids && lane_ids[:lanes_read] then v_unread + 0.5
                    else array_position(v_lane_ids, v_joined_ids[1])
                end,
                row(null, v_joined_ids[1], jobs, true, is_capped, null)::pgbaton.taken_turn
            where v_joined_ids is not null
        ) as t
        order by t.ordinal
    );
end;
$$;
