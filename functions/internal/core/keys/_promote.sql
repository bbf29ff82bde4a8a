-- Gives the baton of each key to its first waiting job at or after the key_position in places, and returns the new
-- holders as single-job spans. Never waits: if that job is locked, the key is skipped. may_be_held is false if the
-- caller has just released the batons, which saves the check for a holder. may_be_full is false if it knows that
-- each key is below its key_limit.
-- after_lane_ids: the lane of each key's previous holder, if known. The wait for a list begins now for a job of another
-- lane. One of the same lane is part of a backlog, so its time behind the key counts.
create or replace function pgbaton._promote(
    queue_ids integer[], singleton_keys text[], places bigint[], may_be_held boolean, may_be_full boolean default true,
    after_lane_ids integer[] default null
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_sleeper_floor constant bigint := pgbaton._floor_for_waking();
    v_is_read_committed constant boolean := pgbaton._is_read_committed();
    v_now constant timestamptz := pgbaton._now();
    v_promoted pgbaton.span[];
    v_los bigint[];  -- the promoted spans that had several jobs
    v_his bigint[];
    v_tokens bigint[];
    v_tenant_lane_ids integer[];
begin
    with heads as materialized (
        select h.row_id, h.lane_id <> f.after_lane_id as is_new_lane
        from unnest(queue_ids, singleton_keys, places, after_lane_ids)
            as f (queue_id, singleton_key, from_position, after_lane_id)
        cross join lateral (
            select s.ctid as row_id, s.lane_id, s.policy, s.xmin as writer from only pgbaton.span as s
            where s.queue_id = f.queue_id and s.singleton_key = f.singleton_key and s.state = 'waiting'
                and s.key_position >= f.from_position
            order by s.queue_id, s.singleton_key, s.key_position
            limit 1
        ) as h
        -- Above READ COMMITTED, a job of this transaction may have earlier jobs that the snapshot does not see.
        where (v_is_read_committed or not pgbaton._may_be_own_row(h.writer))
        and (h.policy is distinct from 'singleton' or not may_be_full or not exists (
            select from pgbaton._key_capacity(f.queue_id, f.singleton_key) as r (free_slots) where r.free_slots <= 0
        ))
        -- Checked in the same statement, so a concurrent promotion of this key has also changed the head found here.
        and (not may_be_held or not exists (
            select from pgbaton._key_holders(f.queue_id, f.singleton_key) as s
            offset 0
        ))
    ), locked as materialized (
        -- Only the head may be promoted. If it is locked, the caller leaves an event. State and order are applied
        -- outside the subquery, or the planner might read all of span_waiting_idx or the primary key.
        select l.* from (
            select s.ctid as row_id, s.lo, s.hi, s.state, s.lease_token, s.lane_id from only pgbaton.span as s
            where s.ctid = any (array(select h.row_id from heads as h))
            for update skip locked
        ) as l
        order by l.lo
    ), promoted as (
        update only pgbaton.span as s
        -- A job that was claimed before becomes retry, such as one that was retried after its key had continued.
        set hi = s.lo, lease_token = null,
            state = case when s.claimed_at is null then 'pending'::pgbaton.job_state else 'retry' end,
            ready = s.run_at is null or s.run_at <= v_now,
            changed_at = coalesce(s.changed_at, case
                when s.claimed_at is null and (s.run_at > v_now) is not true
                    and s.ctid in (select h.row_id from heads as h where h.is_new_lane) then v_now
            end),
            held_key = s.singleton_key,
            slot = pgbaton._slot(
                s.policy, case when s.claimed_at is null then 'pending'::pgbaton.job_state else 'retry' end,
                s.claimed_at, s.attempt, s.singleton_key, s.lo
            ),
            position = nextval('pgbaton.position_seq')
        from locked as l
        where s.ctid = l.row_id and l.state = 'waiting'
        returning s.*
    )
    select
        (select coalesce(array_agg(p::pgbaton.span), '{}') from promoted as p),
        array_agg(l.lo) filter (where l.state = 'waiting' and l.hi > l.lo),
        array_agg(l.hi) filter (where l.state = 'waiting' and l.hi > l.lo),
        array_agg(l.lease_token) filter (where l.state = 'waiting' and l.hi > l.lo),
        array_agg(l.lane_id) filter (where pgbaton._is_tenant_lane(l.lane_id))
    into v_promoted, v_los, v_his, v_tokens, v_tenant_lane_ids
    from locked as l;
    if v_tenant_lane_ids is not null then
        perform pgbaton._add_turns(v_tenant_lane_ids);
    end if;
    if v_los is not null then
        perform pgbaton._split_rest(v_promoted, v_los, v_his, v_tokens);
    end if;
    if cardinality(v_promoted) > 0 and exists (select from pgbaton.sleeper as s where s.id >= v_sleeper_floor) then
        -- A sleeper has not seen the due time of a job that was waiting for its key.
        perform pgbaton._wake_lanes(
            array_agg(p.lane_id), case when not p.ready then min(p.run_at) end, may_announce => p.ready
        )
        from unnest(v_promoted) as p
        group by p.ready
        order by p.ready desc;
    end if;
    return v_promoted;
end;
$$;
