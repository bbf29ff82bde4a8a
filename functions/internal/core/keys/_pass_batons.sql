-- Gives the baton of each key, which the caller has just released, to its next waiting job. places: the key_position at
-- which each search starts. Never waits for a producer or another worker: a key that cannot be decided now gets an
-- event. may_be_full and after_lane_ids: see _promote.
create or replace function pgbaton._pass_batons(
    queue_ids integer[], singleton_keys text[], places bigint[], may_be_full boolean default true,
    after_lane_ids integer[] default null
)
returns void
language plpgsql volatile
as $$
declare
    v_promoted pgbaton.span[];
    v_idle_queue_ids integer[];
    v_idle_keys text[];
begin
    -- Producers of a key are serialised, so any job that is not yet visible comes after the visible ones.
    v_promoted := pgbaton._promote(queue_ids, singleton_keys, places, false, may_be_full, after_lane_ids);
    if cardinality(v_promoted) = cardinality(singleton_keys) then
        return;
    elsif cardinality(v_promoted) = 0 then
        perform pgbaton._recheck_idle_keys(queue_ids, singleton_keys);
        return;
    end if;

    select array_agg(f.queue_id), array_agg(f.singleton_key)
    into v_idle_queue_ids, v_idle_keys
    from unnest(queue_ids, singleton_keys) as f (queue_id, singleton_key)
    where (f.queue_id, f.singleton_key) not in (
        select p.queue_id, p.held_key from unnest(v_promoted) as p
    );
    perform pgbaton._recheck_idle_keys(v_idle_queue_ids, v_idle_keys);
end;
$$;
