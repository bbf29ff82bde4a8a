-- The lanes of these queues (null: all) that have jobs for a worker, whether or not notifications have named them. Null
-- if only the general claim can find them: an event or a due job is unprocessed, or many tenants have work.
create or replace function pgbaton._lanes_to_claim(sleeper pgbaton.sleeper, queue_ids integer[], at timestamptz)
returns integer[]
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
    v_queue_ids integer[];
    v_plain_ids integer[];
    v_work record;
begin
    select array_agg(q.id), array_agg(q.id) filter (where q.policy = 'standard') into v_queue_ids, v_plain_ids
    from pgbaton.queue as q
    where q.id = any (coalesce(queue_ids, array(select n.id from pgbaton.queue as n))) and not q.is_paused;
    if v_event_floor is not null then  -- it rises long after the events are gone
        perform from pgbaton.baton_release as r
        where r.id >= v_event_floor and (r.parent_id is not null or r.queue_id + 0 = any (v_queue_ids))
        limit 1;
        if found then
            return null;
        end if;
    end if;
    if pgbaton._next_due_time(v_queue_ids, at) is not null then
        return null;
    end if;
    v_work := pgbaton._ready_lanes(
        v_queue_ids, v_plain_ids, row(null, null, sleeper.job_types, sleeper.types_by_queue, sleeper.tags)
    );
    if v_work.has_joint_turns is null then
        return coalesce((v_work.lanes).lane_ids, '{}');
    end if;
    return (pgbaton._lanes_in_turn((v_work.lanes).lane_ids, v_work.has_joint_turns, 32)).ids;
end;
$$;
