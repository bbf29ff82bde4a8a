-- Returns up to max_rows lanes to their rings, whose deferred turns are due from since to until. Never waits.
-- If there are more, the other queues share as many again.
create or replace function pgbaton._make_turns_due(since timestamptz, until timestamptz, max_rows integer)
returns void
language plpgsql volatile
as $$
declare
    v_lane_ids integer[];
    v_seen_ids integer[];
    v_served_id integer;
begin
    with due as (
        delete from pgbaton.deferred_turn as d
        where d.ctid = any (array(
            select o.ctid from pgbaton.deferred_turn as o
            where o.due_at between since and until and pgbaton._is_tenant_lane(o.lane_id) is true
            order by o.due_at
            limit max_rows
            for update skip locked
        ))
        returning d.lane_id, d.queue_id
    )
    select array_agg(d.lane_id), mode() within group (order by d.queue_id), array(
        select o.lane_id from pgbaton.deferred_turn as o
        where o.due_at between since and until and pgbaton._is_tenant_lane(o.lane_id) is true
        order by o.due_at
        limit max_rows
    )
    into v_lane_ids, v_served_id, v_seen_ids
    from due as d;
    if v_seen_ids = '{}' then
        return;
    elsif cardinality(v_lane_ids) = max_rows then
        with others as materialized (
            select q.id from pgbaton.queue as q
            where q.has_tenants and q.id <> v_served_id and exists (
                select from pgbaton.deferred_turn as o
                where o.queue_id = q.id and o.due_at between since and until
                offset 0
            )
            limit max_rows
        ), due as (
            delete from pgbaton.deferred_turn as d
            where d.ctid = any (array(
                select n.ctid from others as q
                cross join lateral (
                    select o.ctid from pgbaton.deferred_turn as o
                    where o.queue_id = q.id and o.due_at between since and until
                    order by o.due_at
                    limit (select max_rows / count(*) from others)
                    for update skip locked
                ) as n
            ))
            returning d.lane_id
        )
        select v_lane_ids || array_agg(d.lane_id) into v_lane_ids from due as d;
    end if;
    -- All lanes of a tenant share its rate, so they return together, also those that another transaction is returning.
    perform pgbaton._reopen_lanes(array(
        select unnest(v_lane_ids)
        union
        select t.id from (
            select distinct l.queue_id, l.tenant from unnest(v_lane_ids || v_seen_ids) as u (id)
            cross join lateral (select n.* from pgbaton.lane as n where n.id = u.id offset 0) as l
        ) as d
        cross join lateral pgbaton._tenant_lanes(d.queue_id, d.tenant) as t (id)
        where case when (t.id = any (v_lane_ids)) is not true then pgbaton._has_head(t.id, pgbaton._event_floor()) end
    ));
    if v_lane_ids is not null then
        lock table pgbaton.span in row exclusive mode;  -- for _is_seen_by_all
        perform pgbaton._wake_lanes(v_lane_ids, jobs => 2147483647);  -- each may have a backlog
    end if;
end;
$$;
