-- Raises the watermark of a queue's joint turns. A claim that served the turn at the given position has read past the
-- joint turns before it, which wait for other workers. They would hold the watermarks back, so some of them are split.
create or replace function pgbaton._advance_joint_turns(queue_id integer, served bigint)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_xmin constant xid8 := pg_snapshot_xmin(pg_current_snapshot());
    v_start constant bigint := (select s.start from pgbaton._ring_start(queue_id) as s);
    v_horizon pgbaton.watermark;
begin
    select h.* into v_horizon from pgbaton._usable_horizon('horizon', v_xmin, v_now) as h where h.value > v_start;
    if not found then
        return;
    end if;
    perform pgbaton._split_joint_turns(j.queue_id, j.priority, array_agg(j.position), '{}')
    from pgbaton._joint_turns_between(queue_id, v_start, least(served, v_horizon.value), 32) as j
    group by j.queue_id, j.priority;
    insert into pgbaton.watermark (kind, lane_id, value, below_xid, recorded_at)
    select
        'turn', _advance_joint_turns.queue_id, coalesce(min(j.position), v_horizon.value),
        greatest(v_horizon.below_xid, pg_current_xact_id()), v_now
    from pgbaton._joint_turns_between(queue_id, v_start, v_horizon.value, 1) as j
    having (min(j.position) = v_start) is not true;
end;
$$;
