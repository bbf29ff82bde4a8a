-- Returns at most max_rows groups that are affected by the status of a parent. verdict: its _parent_status for
-- on_failed = wait. queue_id: if not null, only the groups of children in this queue.
create or replace function pgbaton._groups_of_parent(
    parent_id bigint, verdict text, max_rows integer, queue_id integer default null
)
returns setof pgbaton.job_wait
language plpgsql volatile
as $$
begin
    if verdict = 'open' then
        return;
    elsif verdict = 'settled' then
        return query
        select w.* from pgbaton.job_wait as w
        where w.parent_id = _groups_of_parent.parent_id and (w.queue_id = _groups_of_parent.queue_id) is not false
        order by w.child_id, w.no
        limit max_rows;
        return;
    end if;
    -- Include groups that watch another parent, so that they are cancelled, blocked or moved at once.
    -- The join order is fixed: a plan that starts from the groups reads all edges of a child for each of them.
    return query
    select w.* from (
        select n.parent_id, n.child_id + 0 as child_id, n.ordinal / 16 as no from pgbaton.job_edge as n
        where n.parent_id = _groups_of_parent.parent_id
        order by 2, 3
        offset 0
    ) as e
    cross join lateral (
        select n.* from pgbaton.job_wait as n where n.child_id = e.child_id and n.level = 0 and n.no = e.no offset 0
    ) as w
    where (w.queue_id = _groups_of_parent.queue_id) is not false and (
        verdict = 'replaced' or verdict = 'requeued' and w.on_failed <> 'supersede'
        or w.blocked_at is null and (w.parent_id = e.parent_id or w.on_failed in ('wait', 'cancel'))
    )
    order by e.child_id, e.no
    limit max_rows;
end;
$$;
