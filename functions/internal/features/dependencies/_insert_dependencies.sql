-- Writes job_edge and job_wait for new jobs of one queue, and leaves events so that the next claim checks their
-- parents. Locks no parent and never waits.
-- child_ids, days and waits are parallel arrays; an entry with a null day is skipped. A wait has the keys after,
-- on_failed and run_at. own_ids: parents that the same call enqueued, which cannot have finished and need no event.
create or replace function pgbaton._insert_dependencies(
    queue_id integer, child_ids bigint[], days date[], waits jsonb[], own_ids bigint[]
)
returns void
language plpgsql volatile
as $$
declare
    v_parent_ids bigint[];
begin
    -- A rollback does not undo nextval, so once is enough. A concurrent second call is harmless.
    if not pgbaton._has_dependencies_or_limits() then
        perform nextval('pgbaton.edge_seq');
    end if;
    with children as materialized (
        select u.child_id, u.day, w.after, w.on_failed, w.run_at, cardinality(w.after) as edges
        from unnest(child_ids, days, waits) as u (child_id, day, wait)
        cross join lateral jsonb_to_record(u.wait) as w (after bigint[], on_failed text, run_at timestamptz)
        where u.day is not null
    ), new_edges as (
        insert into pgbaton.job_edge (child_id, parent_id, day, ordinal)
        select c.child_id, p.id, c.day, p.ordinal - 1
        from children as c
        cross join lateral unnest(c.after) with ordinality as p (id, ordinal)
    ), new_groups as (
        -- Level 0 has a group for every 16 edges, which watches its last edge first. Each further level has a group
        -- for every 16 groups below it, until one group covers all.
        insert into pgbaton.job_wait (child_id, parent_id, run_at, queue_id, level, no, ordinal, edges, on_failed)
        select
            c.child_id, c.after[watched.ordinal + 1], c.run_at, _insert_dependencies.queue_id, l.level, g.no,
            watched.ordinal, c.edges, c.on_failed
        from children as c
        inner join generate_series(0, 4) as l (level) on l.level = 0 or c.edges > 1::bigint << (4 * l.level)
        cross join lateral generate_series(0, (c.edges - 1) >> (4 * (l.level + 1))) as g (no)
        cross join lateral (
            select case when l.level = 0 then least(g.no * 16 + 15, c.edges - 1) end as ordinal
        ) as watched
        returning parent_id
    )
    -- Not union: its hash table would be sized for the planner's estimate of these rows, on every call.
    select array_agg(distinct p.parent_id) into v_parent_ids
    from (
        select g.parent_id from new_groups as g
        union all
        select unnest(pgbaton._unsuccessful_parents(array_agg(distinct a.id)))
        from children as c
        cross join lateral unnest(c.after) as a (id)
        where c.edges > 1
        having count(*) > 0
    ) as p
    where p.parent_id is not null and p.parent_id <> all (own_ids);
    if v_parent_ids is not null then
        -- A parent may have finished already, or be finishing in a transaction that cannot see these rows.
        perform pgbaton._add_parent_events(array_fill(queue_id, array[cardinality(v_parent_ids)]), v_parent_ids);
    end if;
end;
$$;
