-- The fast path of _record_tenant_starts and _end_turns, for a claim that has leased all jobs of these turns. It leaves
-- to _end_turns a lane that is not empty after all. is_simple: each tenant started one job, and none has a rate.
create or replace function pgbaton._end_emptied_turns(
    turns pgbaton.taken_turn[], spans pgbaton.span[], is_simple boolean
)
returns void
language plpgsql volatile
as $$
declare
    v_turn pgbaton.taken_turn;
    v_usage pgbaton.tenant_usage;
    v_lane_ids integer[];
    v_left pgbaton.taken_turn[];
begin
    foreach v_turn in array turns loop
        v_lane_ids := v_lane_ids || v_turn.lane_id;
    end loop;
    if not is_simple then
        perform pgbaton._record_tenant_starts(turns, spans);
    end if;
    v_lane_ids := pgbaton._retire_empty_lanes(v_lane_ids);
    foreach v_turn in array turns loop
        v_usage := v_turn.usage;
        if is_simple and v_usage.version is not null then
            v_usage.lease_tokens := v_usage.lease_tokens || spans[1].lease_token;
            v_usage.lane_ids := array_remove(v_usage.lane_ids, v_turn.lane_id) || v_turn.lane_id;
            perform pgbaton._save_tenant_usage(v_usage);
        end if;
        if v_turn.lane_id <> all (v_lane_ids) then
            v_left := v_left || v_turn;
        elsif random() * 32 < 1 then  -- as in _end_turns
            perform pgbaton._advance_ring(v_turn.ring_id);
        end if;
    end loop;
    if v_left is not null then
        perform pgbaton._end_turns(v_left);
    end if;
end;
$$;
