-- The steps of claim_announced. Returns the leased spans in claim order, each of one job. wait: for how long the worker
-- may sleep on; null if it must read all its lanes now. is_busy: a job was locked.
create or replace function pgbaton._claim_announced(
    worker_id text, filter_id bigint, lane_ids integer[], batch_size integer, lease interval, out spans pgbaton.span[],
    out wait interval, out is_busy boolean
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_floor constant bigint := pgbaton._sleeper_floor();
    v_sleeper pgbaton.sleeper;
    v_whole_ids integer[];  -- the queues of which all lanes are read
    v_more_ids integer[];
    v_claim record;
    v_id bigint;
begin
    select s.* into v_sleeper
    from pgbaton.sleeper as s
    where s.worker_id = _claim_announced.worker_id and s.id >= v_floor and s.role_name = pgbaton._actor()
        -- The grants may have changed since the worker registered. No grant covers all queues, here as the id 0.
        and (not exists (select from pgbaton.queue_grant)
            or (coalesce(s.queue_ids, '{0}') <@ pgbaton._queues_by_grants('work')) is not false)
    order by s.worker_id desc, s.id desc
    limit 1;
    if (v_sleeper.filter_id = filter_id and v_sleeper.asleep_until > v_now and cardinality(lane_ids) <= 100
        and pgbaton._is_read_committed()) is not true
    then
        return;
    end if;
    -- A producer may have missed its row, and that job may be more urgent.
    if not v_sleeper.is_settled or pgbaton._has_snapshot_producers(v_now) then
        v_whole_ids := coalesce(v_sleeper.queue_ids, v_sleeper.limited_ids);
        lane_ids := pgbaton._lanes_to_claim(v_sleeper, v_sleeper.queue_ids, v_now);
    else
        if 1073741824 < any (lane_ids) then  -- undoes _announced_id, and keeps a lane that really has such an id
            lane_ids := lane_ids || array(select l - 2147483647 from unnest(lane_ids) as l where l > 1073741824);
        end if;
        if v_sleeper.limited_ids is not null then
            -- An earlier job may have waited for the limit of its queue, in a lane that nobody names again.
            select array_agg(m.queue_id) into v_whole_ids from pgbaton.queue_limit as m
            where m.queue_id = any (array(select l.queue_id from pgbaton.lane as l where l.id = any (lane_ids)))
                and (m.queue_id = any (v_sleeper.limited_ids)) is true;
            if v_whole_ids is not null then
                v_more_ids := pgbaton._lanes_to_claim(v_sleeper, v_whole_ids, v_now);
                lane_ids := case when v_more_ids is not null then lane_ids || v_more_ids end;
            end if;
        end if;
    end if;
    if lane_ids is null then
        return;
    end if;
    v_claim := pgbaton._claim_all(v_sleeper, lane_ids, v_whole_ids, batch_size, lease);
    spans := v_claim.spans;
    if v_claim.jobs is null or v_claim.is_short then
        return;
    end if;
    if v_sleeper.announced_at is not null then
        -- It has answered, and is now the last in turn. If the row is locked, the mark stays and a later job wakes it.
        update pgbaton.sleeper as s
        set id = nextval('pgbaton.sleeper_id_seq'), asleep_at = v_now, announced_at = null
        where s.id = (select o.id from pgbaton.sleeper as o where o.id = v_sleeper.id for update skip locked)
        returning s.id into v_id;
        if v_id % 16 = 0 then
            perform pgbaton._tidy_sleepers();
        end if;
    end if;
    -- These claims do no maintenance, so a full check follows. It also finds a job that a watermark hides.
    wait := least(v_sleeper.asleep_until - v_now, pgbaton._sweep_interval() / 2);
    is_busy := v_claim.is_busy;
end;
$$;
