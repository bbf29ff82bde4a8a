-- Writes job_edge and job_wait for new jobs of one queue, and leaves events so that the next claim checks their
-- parents. Locks no parent and never waits.
-- child_ids: jobs that the caller has added, null for a row to skip. waits: the _make_wait of each. Those that have one
-- were added with a run_at of infinity, and their parents exist. Raises PB002 for a cycle.
create or replace function pgbaton._insert_waits(queue_id integer, child_ids bigint[], waits jsonb[])
returns void
language plpgsql volatile
as $$
declare
    v_new_ids constant bigint[] := array_remove(child_ids, null);
    v_parent_ids bigint[];
begin
    -- Ids ascend within a call, so only a parent at or above the child's id can close a cycle.
    perform pgbaton._refuse_cycle(u.child_id, u.parent_id)
    from (
        select w.child_id, jsonb_array_elements_text(w.wait -> 'after')::bigint as parent_id
        from (select unnest(child_ids) as child_id, unnest(waits) as wait) as w
    ) as u
    where u.parent_id >= u.child_id and (u.parent_id in (select unnest(v_new_ids))) is true;
    -- A rollback does not undo nextval, so once is enough. A concurrent second call is harmless.
    if not pgbaton._has_dependencies_or_limits() then
        perform nextval('pgbaton.edge_seq');
    end if;
    with children as materialized (
        select
            u.child_id, (select j.day from pgbaton.job as j where j.id = u.child_id) as day, w.after, w.on_failed,
            w.run_at, cardinality(w.after) as edges
        from unnest(child_ids, waits) as u (child_id, wait)
        cross join lateral jsonb_to_record(u.wait) as w (after bigint[], on_failed text, run_at timestamptz)
        where u.child_id is not null and u.wait is not null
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
            c.child_id, c.after[watched.ordinal + 1], c.run_at, _insert_waits.queue_id, l.level, g.no,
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
    -- A job of this call cannot have finished, unless a later one of its key made it expire.
    where p.parent_id is not null and (
        p.parent_id not in (select unnest(v_new_ids))
        or (select q.policy from pgbaton.queue as q where q.id = _insert_waits.queue_id)
            in ('short', 'stately', 'exclusive')
        and (select j.expires_at from pgbaton.job as j where j.id = p.parent_id) is not null
    );
    if v_parent_ids is not null then
        -- A parent may have finished already, or be finishing in a transaction that cannot see these rows.
        perform pgbaton._add_parent_events(array_fill(queue_id, array[cardinality(v_parent_ids)]), v_parent_ids);
    end if;
end;
$$;
