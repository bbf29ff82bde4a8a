-- Enqueues the jobs of due schedules, at most 1000 of each, except those of declare_schedule. Returns their number, and
-- under "failed" the schedules that failed. A failed schedule does not affect the others, and the next call retries it.
--
-- Under a timeout the queues share two thirds of the _time_left. The next call continues where this one stopped, in
-- each queue and among the queues. A call never goes back to the start, which would break the lock order.
create or replace function pgbaton._maintain_run_schedules(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
declare
    v_deadline constant timestamptz := pgbaton._deadline('0') + pgbaton._time_left() * 2 / 3;
    v_min_batch constant integer := pgbaton._row_limit_in_time(16);
    v_cursor constant jsonb := case when v_deadline is not null then pgbaton._repair_cursor('schedules') end;
    v_places jsonb := coalesce(v_cursor -> 'places', '{}');
    v_next_queue_id integer;
    v_queue record;
    v_done record;
    v_visited integer := 0;
    v_is_left boolean := false;
    v_count bigint := 0;
    v_failed jsonb := jsonb '{}';
    v_lock_timeouts integer := 0;
begin
    for v_queue in
        select
            d.id, count(*) over () as queues,
            -- Its part of the remaining time: an equal one, or more if the later queues need less.
            greatest(1.0 / count(*) over remaining, d.due / sum(d.due) over remaining) as share
        from (
            select s.queue_id as id, count(*) as due from pgbaton.schedule as s
            where not s.is_paused and s.next_run_at <= at and s.declared_at is null
            group by s.queue_id
        ) as d
        window remaining as (order by d.id desc)
        order by d.id
    loop
        if v_queue.id < (v_cursor ->> 'queue')::integer then
            v_is_left := true;
            continue;
        elsif v_visited >= v_min_batch and pgbaton._is_past(v_deadline) then
            v_next_queue_id := v_queue.id;
            v_is_left := true;
            exit;
        end if;
        v_visited := v_visited + 1;
        -- Keeps the queue's policy fixed until commit. During set_fifo_mode or drop_queue its schedules are left for
        -- later.
        continue when not pg_try_advisory_xact_lock_shared(pgbaton._advisory_class('queue policy'), (
            select hashtext(q.name) & 255 from pgbaton.queue as q where q.id = v_queue.id
        ));
        v_done := pgbaton._run_queue_schedules(
            v_queue.id, at, v_deadline - (v_deadline - pgbaton._deadline('0')) * (1 - v_queue.share),
            greatest(v_min_batch / v_queue.queues, 1)::integer, v_places -> v_queue.id::text, v_lock_timeouts
        );
        v_places := jsonb_strip_nulls(v_places || jsonb_build_object(v_queue.id, v_done.place));
        v_lock_timeouts := v_done.lock_timeouts;
        v_count := v_count + v_done.runs;
        v_failed := v_failed || v_done.failed;
        v_is_left := v_is_left or v_done.is_left;
    end loop;
    if v_is_left then
        perform pgbaton._save_repair_cursor(
            'schedules', jsonb_build_object('queue', v_next_queue_id, 'places', v_places)
        );
        perform pgbaton._record_late_call(at), pgbaton._note_work_left();
    else
        perform pgbaton._save_repair_cursor('schedules', null), pgbaton._save_repair_cursor('late calls', null);
    end if;
    return jsonb_build_object('scheduled', v_count, 'failed', v_failed);
end;
$$;
