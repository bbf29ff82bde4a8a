-- Makes a group of edges wait for the replacement or copy of a parent. Returns open, or busy if the group is locked.
-- An edge that the group had settled is watched again.
create or replace function pgbaton._move_edge(wait pgbaton.job_wait, from_id bigint, to_id bigint)
returns text
language plpgsql volatile
as $$
declare
    v_ordinal integer;
begin
    perform from pgbaton.job_wait as w
    where w.child_id = wait.child_id and w.level = 0 and w.no = wait.no
    for update skip locked;
    if not found then
        return 'busy';
    end if;
    with moved as (
        update pgbaton.job_edge as e set parent_id = to_id
        where e.child_id = wait.child_id and e.ordinal between wait.no * 16 and wait.no * 16 + 15
            and e.parent_id + 0 = from_id
        returning e.ordinal
    )
    select max(m.ordinal) into v_ordinal from moved as m;
    update pgbaton.job_wait as w
    set parent_id = case when v_ordinal >= w.ordinal then to_id else w.parent_id end,
        ordinal = greatest(w.ordinal, v_ordinal)
    where w.child_id = wait.child_id and w.level = 0 and w.no = wait.no;
    -- The replacement may have finished already, or be finishing in a transaction that cannot see this edge.
    perform pgbaton._add_parent_events(array[wait.queue_id], array[to_id]);
    return 'open';
end;
$$;
