-- Passes on the batons that these spans held when they were detached.
create or replace function pgbaton._pass_batons_of(spans pgbaton.span[])
returns void
language plpgsql volatile
as $$
declare
    v_queue_ids integer[];
    v_keys text[];
    v_lane_ids integer[];
    v_positions bigint[];
begin
    select array_agg(s.queue_id), array_agg(s.held_key), array_agg(s.lane_id), array_agg(
        -- Search from the start of the key if a waiting job may precede the holder: one that was retried after its key
        -- had continued, or one that ran concurrently with the holder.
        case
            when q.on_exhausted = 'block' and not q.is_reordered and (s.policy is null or not q.is_limited)
                then s.key_position
            else 0
        end
    )
    into v_queue_ids, v_keys, v_lane_ids, v_positions
    from unnest(spans) as s
    inner join pgbaton.queue as q on q.id = s.queue_id
    where s.held_key is not null;
    if v_keys is not null then
        perform pgbaton._pass_batons(v_queue_ids, v_keys, v_positions, after_lane_ids => v_lane_ids);
    end if;
end;
$$;
