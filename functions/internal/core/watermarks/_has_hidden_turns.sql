-- Whether a turn of these queues, or a job of one of their tenants, lies between its proven watermark and its newest
-- one, where only a sweep looks.
-- proven: the argument of _newest_proven_watermark.
create or replace function pgbaton._has_hidden_turns(queue_ids integer[], proven xid8)
returns boolean
language plpgsql stable
as $$
begin
    return exists (
        select from pgbaton.lane as l
        -- The watermark of joint turns has the id of their queue.
        cross join lateral (values (l.id), (l.queue_id)) as r (id)
        cross join lateral pgbaton._newest_watermark('turn', r.id) as w
        cross join lateral (
            select coalesce((select m.value from pgbaton._newest_proven_watermark('turn', r.id, proven) as m), 0)
            offset 0
        ) as p (start)
        where l.queue_id = any (queue_ids) and l.tenant = '' and pgbaton._is_tenant_lane(l.id) is true
            and w.below_xid >= proven and case when r.id = l.id then (
                select t.position from pgbaton.turn as t
                where t.ring_id = r.id and t.position >= p.start and t.position < w.value
                order by t.ring_id, t.position
                limit 1
            ) else (
                select j.position from pgbaton._joint_turns_between(r.id, p.start, w.value, 1) as j limit 1
            ) end is not null
    ) or exists (
        select from pgbaton.watermark as w
        where pgbaton._is_tenant_lane(w.lane_id) is true and w.below_xid >= proven and case
            when w.kind = 'lane' and (select l.queue_id from pgbaton.lane as l where l.id = w.lane_id) = any (queue_ids)
                then (select h.first_position from pgbaton._first_hidden(w.lane_id, w.value, proven) as h)
        end is not null
    );
end;
$$;
