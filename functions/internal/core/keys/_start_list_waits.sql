-- For jobs that have left their key_limit slots: does for the first waiting job of each key without a holder what the
-- argument after_lane_ids does in _promote. The event that will promote that job does not know the lane before it.
-- Never waits: a locked job keeps the earlier start.
create or replace function pgbaton._start_list_waits(spans pgbaton.span[])
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_los bigint[];
begin
    select array_agg(h.lo) into v_los
    from (
        select s.queue_id, s.singleton_key, array_agg(s.lane_id) as lane_ids from unnest(spans) as s
        where pgbaton._is_key_limit_slot(s.slot)
            and not exists (select from pgbaton._key_holders(s.queue_id, s.singleton_key) as o offset 0)
        group by s.queue_id, s.singleton_key
    ) as k
    cross join lateral (
        select n.lo, n.lane_id, n.changed_at, n.claimed_at from only pgbaton.span as n
        where n.queue_id = k.queue_id and n.singleton_key = k.singleton_key and n.state = 'waiting'
        order by n.queue_id, n.singleton_key, n.key_position
        limit 1
    ) as h
    where h.lane_id <> all (k.lane_ids) and h.changed_at is null and h.claimed_at is null;
    if v_los is null then
        return;
    end if;
    update only pgbaton.span as s set changed_at = v_now
    where s.ctid = any (array(
        select n.ctid from only pgbaton.span as n
        where n.lo = any (v_los) and (n.state = 'waiting') is true and n.claimed_at is null
        for update skip locked
    ));
end;
$$;
