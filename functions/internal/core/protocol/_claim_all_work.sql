-- _claim_all for the lanes and rings in which _ready_lanes has just found work, and with its results. It may take
-- batch_size jobs. It also deletes needless turns, which would otherwise keep the worker from sleeping.
-- queue_ids: their queues.
create or replace function pgbaton._claim_all_work(
    worker_id text, queue_ids integer[], filter pgbaton.worker_filter, batch_size integer, lease interval,
    lane_ids integer[], has_joint_turns boolean, out spans pgbaton.span[], out jobs integer, out is_short boolean
)
language plpgsql volatile
as $$
declare
    v_lane_ids integer[];
    v_own_ids integer[];
    v_sleeper pgbaton.sleeper;
    v_claim record;
begin
    if has_joint_turns is not null then
        select l.ids, l.own_ids into v_lane_ids, v_own_ids
        from pgbaton._lanes_in_turn(lane_ids, has_joint_turns, 32) as l;
    elsif cardinality(lane_ids) <= batch_size then
        v_lane_ids := lane_ids;
    end if;
    if v_lane_ids is null then
        return;
    end if;
    v_sleeper.worker_id := worker_id;
    v_sleeper.job_types := filter.job_types;
    v_sleeper.types_by_queue := filter.types_by_queue;
    v_sleeper.tags := filter.tags;
    -- Under a queue's limit, the general claim may leave a tenant its turn, which decides who gets the next slot.
    v_claim := pgbaton._claim_all(
        v_sleeper, v_lane_ids, case when has_joint_turns is null then queue_ids end, batch_size + 1, lease
    );
    if v_claim.jobs is null then
        return;
    end if;
    spans := v_claim.spans;
    jobs := v_claim.jobs;
    is_short := v_claim.is_short;
    if is_short is null and v_claim.is_busy is null and cardinality(v_own_ids) > jobs then
        perform pgbaton._retire_empty_lanes(array(
            select unnest(v_own_ids) except select s.lane_id from unnest(spans) as s
        ));
    end if;
    if has_joint_turns then
        perform pgbaton._drop_empty_joint_turns(lane_ids, 32);
    end if;
end;
$$;
