-- Moves the edges that unreleased children have already settled from a failed parent to its copy. The parent's event
-- moves the others, but could come too late for these. A group that is gone does not wait again. Never waits for one.
create or replace function pgbaton._move_settled_edges(from_id bigint, to_id bigint)
returns void
language plpgsql volatile
as $$
declare
    v_edge record;
begin
    for v_edge in
        select e.child_id, e.ordinal, g.wait
        from (select n.child_id, n.ordinal from pgbaton.job_edge as n where n.parent_id = from_id offset 0) as e
        cross join lateral (select n.on_failed from pgbaton.job_wait as n where n.child_id = e.child_id limit 1) as w
        left join lateral (
            select n from pgbaton.job_wait as n
            where n.child_id = e.child_id and n.level = 0 and n.no = e.ordinal / 16
            offset 0
        ) as g (wait) on true
        where w.on_failed = 'run' and (e.ordinal > (g.wait).ordinal) is not false
    loop
        if (v_edge.wait).child_id is not null then
            perform pgbaton._move_edge(v_edge.wait, from_id, to_id);
        else
            update pgbaton.job_edge as e set parent_id = to_id
            where e.child_id = v_edge.child_id and e.ordinal = v_edge.ordinal;
        end if;
    end loop;
end;
$$;
