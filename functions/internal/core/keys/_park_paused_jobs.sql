-- Makes those of a claim's locked spans unclaimable whose key is paused. Their run_at is cleared, so that only resuming
-- the key makes them claimable again.
create or replace function pgbaton._park_paused_jobs(los bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_queue_ids integer[];
    v_keys text[];
begin
    -- Include the paused jobs that the claim would meet next, or it would scan the lane again for each batch of them.
    los := los || array(
        select unnest(pgbaton._lock_paused_after(s.lane_id, max(s.position), cardinality(los)))
        from only pgbaton.span as s
        where s.lo = any (los) and coalesce(s.ready, false)
        group by s.lane_id
    );
    with paused as (
        update only pgbaton.span as s set ready = false, run_at = null
        where s.lo = any (los) and coalesce(s.ready, false) and exists (
            select from pgbaton.paused_key as k where k.queue_id = s.queue_id and k.singleton_key = s.held_key
        )
        returning s.queue_id, s.held_key
    )
    select array_agg(p.queue_id), array_agg(p.held_key) into v_queue_ids, v_keys from paused as p;
    -- A concurrent resume_key cannot see this update, so the next claim checks the keys again.
    perform pgbaton._add_key_events(v_queue_ids, v_keys);
end;
$$;
