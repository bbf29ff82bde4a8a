-- Takes those of these lanes out of their rings that cannot start a job, and returns them. A lane that waits for a time
-- gets a deferred turn; next_at is the first such time. Skips a lane whose turn an open transaction relies on.
-- Above READ COMMITTED that takes two transactions, since one that relied on the turn may have committed unseen: the
-- first leaves a private turn, and the next one deletes it.
create or replace function pgbaton._retire_turns(inout lane_ids integer[], out next_at timestamptz)
language plpgsql volatile
as $$
declare
    v_locked constant integer[] := array(
        select l.id from pgbaton.lane as l where l.id = any (lane_ids) for update skip locked
    );
    v_xid constant xid8 := pg_current_xact_id_if_assigned();
    v_event_floor constant bigint := pgbaton._event_floor();
    v_now constant timestamptz := pgbaton._now();
    v_queue_ids integer[];  -- those whose pauses and limits cannot be lifted before this transaction ends
    v_sees_free_slots boolean;
    v_unsure integer[];
begin
    if pgbaton._has_timed_pauses_or_tenant_limits() then
        v_queue_ids := array(
            select q.id from (
                select distinct (select l.queue_id from pgbaton.lane as l where l.id = u.id)
                from unnest(v_locked) as u (id)
            ) as q (id)
            where pg_try_advisory_xact_lock_shared(pgbaton._advisory_class('queue limits'), q.id)
        );
        -- A job that ends while its tenant is idle adds no turn, so an old snapshot must not count it as running.
        v_sees_free_slots := pgbaton._is_read_committed() or not pgbaton._has_unseen_commit();
    end if;
    -- One snapshot for jobs and turns: a private turn may commit at any time.
    with lanes as materialized (
        select l.id, l.queue_id, l.ring_id, l.tenant, h.head from pgbaton.lane as l
        cross join lateral pgbaton._tenant_lane_head(l.id, v_event_floor) as h
        where l.id = any (v_locked)
    ), idle as materialized (
        select l.id, l.queue_id, l.ring_id, l.head, null::timestamptz as next_at from lanes as l where l.head is null
        union all
        select u.id, t.queue_id, u.ring_id, t.head, c.next_at
        from (
            select l.queue_id, l.tenant, min(l.head) as head, array_agg(l.id) as ids, array_agg(l.ring_id) as ring_ids
            from lanes as l
            where l.head is not null and l.queue_id = any (v_queue_ids)
            group by l.queue_id, l.tenant
        ) as t
        cross join lateral pgbaton._read_capacity(t.queue_id, t.tenant, v_now, reads_lanes => true) as c
        cross join lateral unnest(t.ids, t.ring_ids) as u (id, ring_id)
        where c.jobs = 0 and (c.next_at is not null or (c.usage).early_tokens = '{}' and v_sees_free_slots)
    ), deleted as (
        delete from pgbaton.turn as t
        where t.ctid = any (array(
            select o.ctid from idle as i
            cross join lateral (
                select n.ctid from pgbaton.turn as n
                where n.lane_id = i.id and n.position >= (select s.start from pgbaton._ring_start(i.ring_id) as s)
                order by n.lane_id, n.position
                for update skip locked
            ) as o
        ))
        returning t.lane_id, t.added_by
    ), deferred as (
        insert into pgbaton.deferred_turn (due_at, queue_id, lane_id)
        select i.next_at, i.queue_id, i.id from idle as i
        where i.next_at is not null and not exists (
            select from pgbaton._deferred_until(i.queue_id, i.id, v_now) as d where d.due_at <= i.next_at
        )
    ), passed as (
        -- No later claim would read these lanes and delete them.
        delete from pgbaton.rewind as r
        where v_event_floor is not null and r.ctid = any (array(
            select o.ctid from pgbaton.rewind as o
            where o.lane_id = any (array(select i.id from idle as i where i.head is null)) and o.id >= v_event_floor
            for update skip locked
        ))
    )
    select
        coalesce(array_agg(i.id), '{}'), min(i.next_at),
        array(select d.lane_id from deleted as d where coalesce(d.added_by, v_xid) = v_xid)
    into lane_ids, next_at, v_unsure
    from idle as i;
    if v_unsure <> '{}' and not pgbaton._is_read_committed() then
        perform pgbaton._add_turns(v_unsure);
    end if;
end;
$$;
