-- The latest 20 changes of a queue. Must stay inlinable.
create or replace function pgbaton._latest_changes(queue text)
returns setof pgbaton.setting_change
language sql stable
as $$
    -- A range, so that the planner cannot prefer the primary key.
    select n.* from pgbaton.setting_change as n
    where n.queue between _latest_changes.queue and _latest_changes.queue
    order by n.queue desc, n.at desc, n.audit_id desc
    limit 20
$$;
