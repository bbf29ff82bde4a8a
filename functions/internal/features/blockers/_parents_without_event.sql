-- Those of the parents whose end a live child has yet to learn of, and that have no event from from_id on. Each comes
-- with the queue of such a child. Returns none while 10,000 events are pending, as they have no index by parent.
create or replace function pgbaton._parents_without_event(parent_ids bigint[], from_id bigint)
returns table (queue_id integer, parent_id bigint)
language plpgsql stable
as $$
begin
    return query
    with ended as materialized (
        select p.id, exists (
            select from pgbaton.job_history as h
            where pgbaton._covers(h.lo, h.hi, p.id)
                and case
                    when h.resolution = 'requeued' then pgbaton._heir_of(p.id) <> p.id
                    else h.state = 'completed' or h.resolution in ('skipped', 'replaced')
                end
            offset 0
        ) as unblocks
        from unnest(parent_ids) as p (id)
        where not exists (
            select from pgbaton.span as s where pgbaton._covers(s.lo, s.hi, p.id) and s.state <> 'failed' offset 0
        )
    ), awaited as materialized (
        select c.queue_id, e.id from ended as e
        cross join lateral (
            select w.queue_id
            from (select n.* from pgbaton.job_wait as n where n.parent_id = e.id offset 0) as w
            where (w.blocked_at is null or e.unblocks)
                and exists (select from pgbaton.span as s where pgbaton._covers(s.lo, s.hi, w.child_id) offset 0)
            limit 1
        ) as c
    ), events as materialized (
        select r.parent_id from pgbaton.baton_release as r where r.id < 0  -- put off after an error
        union all
        select r.parent_id from pgbaton.baton_release as r where r.id >= from_id
        limit 10000
    )
    select a.queue_id, a.id from awaited as a
    where case
        when a.id in (select e.parent_id from events as e) then false
        else (select count(*) from events) < 10000
    end;
end;
$$;
