-- Moves locked events whose keys are blocked out of the way of later events: to deferred_release if the blocking
-- transaction is known, otherwise to the end of baton_release. One event per queue and set of blockers stands for the
-- deferred rows. Returns how many were deferred.
create or replace function pgbaton._defer_events(ids bigint[])
returns integer
language plpgsql volatile
as $$
declare
    v_next_xid constant bigint := pg_snapshot_xmax(pg_current_snapshot())::text::bigint;
    v_running_xids constant xid8[] := array(select pg_snapshot_xip(pg_current_snapshot()));
    v_floor constant bigint := pgbaton._event_floor();
    v_producers xid[];
    v_count integer;
begin
    -- Read first, so that the next statement sees the jobs of every producer before these.
    select array_agg(r.id order by r.id), array_agg(l.xmax order by r.id) into ids, v_producers
    from pgbaton.baton_release as r
    left join lateral (
        select k.xmax from pgbaton.key_lock as k where k.queue_id = r.queue_id and k.singleton_key = r.singleton_key
        offset 0
    ) as l on true
    where r.id = any (ids);
    with removed as (
        delete from pgbaton.baton_release as r where r.id = any (ids)
        returning r.id, r.queue_id, r.singleton_key, pgbaton._full_xid(case
            -- A key without jobs waits for its producer. One with jobs must not, but only for a call that decides it.
            when not pgbaton._has_key_jobs(r.queue_id, r.singleton_key) then v_producers[width_bucket(r.id, ids)]
            when not pgbaton._try_promotion_lock(r.queue_id, r.singleton_key) then (
                select l.xmax from pgbaton.baton_lock as l
                where l.queue_id = r.queue_id and l.singleton_key = r.singleton_key
                    -- With a producer's share, xmax is a multixact id, which must not be taken for a transaction's.
                    and mxid_age(l.xmax) not between 1 and mxid_age(
                        (select c.relminmxid from pg_class as c where c.oid = l.tableoid)
                    )
            )
        end, v_next_xid + 1000000000) as locker
    ), blocked as materialized (
        select r.id, r.queue_id, r.singleton_key, case
            when r.locker not between 3 and v_next_xid - 1 then null
            when r.locker::text::xid8 = any (v_running_xids) then array[r.locker::text::xid8]
            -- A subtransaction, whose parent is one of the older open transactions.
            when pg_xact_status(r.locker::text::xid8) = 'in progress' then (
                select array_agg(o.id order by o.id) from unnest(v_running_xids) as o (id)
                where o.id < r.locker::text::xid8
            )
        end as blockers
        from removed as r
    ), deferred as (
        insert into pgbaton.deferred_release (id, queue_id, blockers, singleton_key)
        select b.id, b.queue_id, b.blockers, b.singleton_key from blocked as b where b.blockers is not null
    ), superseded as (
        delete from pgbaton.baton_release as r where r.id = any (array(
            select o.id from (select distinct n.queue_id, n.blockers from blocked as n) as b
            cross join lateral (
                select n.id from pgbaton.baton_release as n
                where n.queue_id = b.queue_id and n.singleton_key is null and n.id + 0 >= v_floor
                    and n.blockers = b.blockers
                for update skip locked
            ) as o
        ))
    ), requeued as (
        insert into pgbaton.baton_release (queue_id, singleton_key, blockers)
        select distinct b.queue_id, case when b.blockers is null then b.singleton_key end, b.blockers from blocked as b
    )
    select count(b.blockers) into v_count from blocked as b;
    return v_count;
end;
$$;
