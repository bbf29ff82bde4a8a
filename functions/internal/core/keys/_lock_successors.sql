-- Locks the first waiting span of each key whose baton these detached FIFO jobs held, and describes those spans in
-- parallel arrays; null if there are none. Leaves out a key that is paused, or whose first job is locked, not yet due,
-- or not in one of lane_ids.
create or replace function pgbaton._lock_successors(
    holders pgbaton.span[], lane_ids integer[], out los bigint[], out his bigint[], out lease_tokens bigint[]
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_span record;
begin
    for v_span in
        select locked.lo, locked.hi, locked.lease_token
        from unnest(holders) as h
        cross join lateral (
            select s.ctid as address from only pgbaton.span as s
            where s.queue_id = h.queue_id and s.singleton_key = h.held_key and s.state = 'waiting'
                and s.key_position >= (  -- as in _pass_batons_of
                    select case when q.on_exhausted = 'block' and not q.is_reordered then h.key_position else 0 end
                    from pgbaton.queue as q where q.id = h.queue_id
                )
            order by s.queue_id, s.singleton_key, s.key_position
            limit 1
        ) as head
        cross join lateral (
            select s.lo, s.hi, s.lease_token, s.ctid as address from only pgbaton.span as s
            where s.ctid = head.address and coalesce(s.run_at <= v_now, true)
                and array_position(lane_ids, s.lane_id) is not null
            offset 0
            for update skip locked
        ) as locked
        -- A row that has changed since the snapshot may no longer be the first.
        where locked.address = head.address and not exists (
            select from pgbaton.paused_key as k where k.queue_id = h.queue_id and k.singleton_key = h.held_key
            offset 0
        )
    loop
        los := los || v_span.lo;
        his := his || v_span.hi;
        lease_tokens := lease_tokens || v_span.lease_token;
    end loop;
end;
$$;
