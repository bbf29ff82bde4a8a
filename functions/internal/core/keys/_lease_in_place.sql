-- Leases spans of keyed queues that _pick_from_lanes has locked, and returns the updated rows. Leaves out a span whose
-- key is paused or has another job in slot 0.
-- lease: null uses the queue's. slots: from _free_key_slots; a span with a slot gives up its baton. Null if there are
-- no limits.
create or replace function pgbaton._lease_in_place(
    los bigint[], worker_id text, lease_token bigint, at timestamptz, lease interval, slots smallint[]
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_until constant timestamptz := pgbaton._add_interval(at, lease);
    v_spans pgbaton.span[];
begin
    if slots is not null then  -- for a binary search
        select array_agg(u.lo order by u.lo), array_agg(u.slot order by u.lo) into los, slots
        from unnest(los, slots) as u (lo, slot);
    end if;
    with leased as (
        update only pgbaton.span as s
        set
            state = 'active',
            slot = coalesce(
                case when slots is not null then slots[width_bucket(s.lo, los)] end,
                case when s.held_key is not null or s.policy = 'exclusive' then 0 end  -- must match _slot
            ),
            held_key = case when slots is null or slots[width_bucket(s.lo, los)] is null then s.held_key end,
            ready = false,
            attempt = s.attempt + 1,
            lease_token = _lease_in_place.lease_token,
            lease_until = coalesce(
                v_until, (select pgbaton._add_interval(at, q.lease) from pgbaton.queue as q where q.id = s.queue_id)
            ),
            claimed_at = at,
            changed_at = null,
            worker_id = _lease_in_place.worker_id
        -- The coalesce keeps the planner from scanning all of span_ready_idx, dead entries included. The first exists
        -- runs once, and saves a lookup per span while no key is paused.
        where s.lo = any (los) and coalesce(s.ready, false) and (s.held_key is null or not (
            exists (select from pgbaton.paused_key) and exists (
                select from pgbaton.paused_key as k
                where k.queue_id = s.queue_id and k.singleton_key = s.held_key
                offset 0
            ) or exists (
                select from only pgbaton.span as o
                where o.queue_id = s.queue_id and o.singleton_key = s.held_key and o.slot = 0 and o.lo <> s.lo
                offset 0
            )
        ))
        returning s
    )
    select array_agg(l.s) into v_spans from leased as l;
    return v_spans;
end;
$$;
