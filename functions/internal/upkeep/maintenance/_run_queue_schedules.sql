-- Runs the due schedules of one queue, from place on (null: the first), until the deadline has passed and min_schedules
-- were tried. Returns the number of runs, the failures, and the place of the first schedule that it left, if any.
-- lock_timeouts: how many schedules of this call have failed to get a lock.
-- is_left: whether a schedule is still due for lack of time.
create or replace function pgbaton._run_queue_schedules(
    queue_id integer, at timestamptz, deadline timestamptz, min_schedules integer, inout place jsonb,
    inout lock_timeouts integer, out runs bigint, out failed jsonb, out is_left boolean
)
language plpgsql volatile
as $$
declare
    v_policy constant pgbaton.queue_policy := (
        select q.policy from pgbaton.queue as q where q.id = _run_queue_schedules.queue_id
    );
    v_from_key constant bytea := pgbaton._key_order(place ->> 0);
    v_from_name constant text := place ->> 1;
    v_schedule record;
    v_result jsonb;
    v_failure jsonb;
    v_tried integer := 0;
begin
    runs := 0;
    failed := jsonb '{}';
    place := null;
    is_left := v_from_name is not null and exists (
        select from pgbaton.schedule as s
        where s.queue_id = _run_queue_schedules.queue_id and not s.is_paused and s.next_run_at <= at
            and s.declared_at is null and s.held_run_at is distinct from s.next_run_at
            and (pgbaton._key_order(pgbaton._schedule_key(s, v_policy)), s.name) < (v_from_key, v_from_name)
    );
    for v_schedule in
        select s.name, pgbaton._schedule_key(s, v_policy) as singleton_key from pgbaton.schedule as s
        where s.queue_id = _run_queue_schedules.queue_id and not s.is_paused and s.next_run_at <= at
            and s.declared_at is null
            and (
                v_from_name is null
                or (pgbaton._key_order(pgbaton._schedule_key(s, v_policy)), s.name) >= (v_from_key, v_from_name)
            )
        -- Each key stays locked until commit, so take them in the order that producers use.
        order by pgbaton._key_order(pgbaton._schedule_key(s, v_policy)), s.name
        for update skip locked
    loop
        if v_tried >= min_schedules and pgbaton._is_past(deadline) then
            place := jsonb_build_array(v_schedule.singleton_key, v_schedule.name);
            is_left := true;
            return;
        end if;
        v_tried := v_tried + 1;
        -- After five lock timeouts, stop waiting for locks.
        v_result := pgbaton._try_task(
            'run_schedule', at, v_schedule.name, max_wait => case when lock_timeouts >= 5 then '1ms' end
        );
        if not v_result ? 'failed' then
            runs := runs + (v_result ->> 'scheduled')::bigint;
            is_left := is_left or exists (
                select from pgbaton.schedule as s
                where s.name = v_schedule.name and s.next_run_at <= at and s.held_run_at is distinct from s.next_run_at
            );
            continue;
        end if;
        v_failure := v_result #> '{failed, run_schedule}';
        failed := failed || jsonb_build_object(format('schedule "%s"', v_schedule.name), v_failure);
        lock_timeouts := lock_timeouts + (v_failure ->> 'code' = '55P03')::integer;
        perform pgbaton._try_task(
            'record_schedule_error', at, v_failure || jsonb_build_object('name', v_schedule.name)
        );
    end loop;
end;
$$;
