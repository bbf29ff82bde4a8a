-- For spans that were just leased into key_limit slots: passes each baton on if the key has another free slot.
-- full_los: the spans that took the last slot, according to _free_key_slots.
-- has_repeated: the claim met a paused key and picked again, so it may have passed a baton or filled a key meanwhile.
create or replace function pgbaton._share_keys(spans pgbaton.span[], full_los bigint[], has_repeated boolean)
returns void
language plpgsql volatile
as $$
declare
    v_queue_ids integer[];
    v_keys text[];
    v_lane_ids integer[];
begin
    select array_agg(s.queue_id), array_agg(s.singleton_key), array_agg(s.lane_id) into v_queue_ids, v_keys, v_lane_ids
    from unnest(spans) as s
    where pgbaton._is_key_limit_slot(s.slot)
        and case
            when s.lo in (select f.lo from unnest(full_los) as f (lo))
                then not pgbaton._stays_at_key_limit(s.queue_id, s.singleton_key)
            else true
        end
        and not (has_repeated and exists (
            select from pgbaton._key_holders(s.queue_id, s.singleton_key) as o
            offset 0
        ));
    if v_keys is not null then
        perform pgbaton._pass_batons(
            v_queue_ids, v_keys, array_fill(0::bigint, array[cardinality(v_keys)]), may_be_full => has_repeated,
            after_lane_ids => v_lane_ids
        );
    end if;
end;
$$;
