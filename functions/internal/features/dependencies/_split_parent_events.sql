-- The events that replace those of parents whose children take several rounds: one for each queue in which some wait.
-- Such an event covers only its queue. Its label is "only " and the tag of the tenant of the first child, if any.
create or replace function pgbaton._split_parent_events(parent_ids bigint[])
returns setof pgbaton.baton_release
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._event_floor();
    v_wide_ids constant bigint[] := array(
        select p.id from unnest(parent_ids) as p (id)
        where exists (select from pgbaton.job_edge as e where e.parent_id = p.id offset 200)
    );
begin
    -- Each child may have left an event, and each page of those would read all children again. The next statement sees
    -- the children of the events that this one deletes.
    if v_wide_ids <> '{}' and pgbaton._is_read_committed() then
        delete from pgbaton.baton_release as r where r.id = any (array(
            select o.id from pgbaton.baton_release as o
            where o.id >= v_floor and (o.parent_id in (select unnest(v_wide_ids))) is true
            limit pgbaton._row_limit_in_time(100000)
            for update skip locked
        ));
    end if;
    return query
    select 0::bigint, c.queue_id, concat('only ', (
        select 'tenant:' || nullif(l.tenant, '') from pgbaton.lane as l
        where l.id = (select j.lane_id from pgbaton.job as j where j.id = c.first_id)
    )) collate "default", c.parent_id, null::xid8[]
    from (
        select e.parent_id, w.queue_id, min(e.child_id) as first_id from pgbaton.job_edge as e
        cross join lateral (
            select n.queue_id from pgbaton.job_wait as n
            where n.child_id = e.child_id and n.level = 0 and n.no = e.ordinal / 16
            offset 0
        ) as w
        where e.parent_id = any (parent_ids)
        group by 1, 2
    ) as c
    order by c.parent_id, c.queue_id;
end;
$$;
