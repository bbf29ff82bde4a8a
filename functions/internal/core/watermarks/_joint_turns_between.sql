-- For each priority of a queue, the first max_rows (null: all) joint turns from position since to just before until.
-- Must stay inlinable.
create or replace function pgbaton._joint_turns_between(queue_id integer, since bigint, until bigint, max_rows integer)
returns setof pgbaton.joint_turn
language sql stable
as $$
    select j.* from (
        select distinct l.priority from pgbaton.lane as l
        where l.queue_id = _joint_turns_between.queue_id and l.tenant = '' and pgbaton._is_tenant_lane(l.id) is true
    ) as p
    cross join lateral (
        select n.* from pgbaton.joint_turn as n
        where n.queue_id = _joint_turns_between.queue_id and n.priority = p.priority
            and n.position >= since and n.position < until
        order by n.queue_id, n.priority, n.position
        limit max_rows
        offset 0
    ) as j
$$;
