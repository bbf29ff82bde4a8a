-- Stores what the next call of run_maintenance needs to know of this one. progress: an object with the tasks that are
-- "unfinished", the "places" at which they continue, and the task that has "timed_out", if any. That task's batches
-- become eight times smaller, until half an hour after its last timeout. They grow again for the tasks that were
-- "quick" and still left work.
create or replace function pgbaton._maintain_record_progress(at timestamptz, progress jsonb)
returns jsonb
language plpgsql volatile
as $$
declare
    v_task constant text := progress ->> 'timed_out';
    v_timeouts jsonb := pgbaton._maintain_read_progress(at) -> 'timeouts';
    v_quick text;
begin
    for v_quick in select jsonb_array_elements_text(progress -> 'quick') loop
        v_timeouts := jsonb_set(
            v_timeouts, array[v_quick, 'divisor'],
            to_jsonb(greatest((v_timeouts -> v_quick ->> 'divisor')::integer / 8, 1))
        );
    end loop;
    if v_task is not null then
        v_timeouts := v_timeouts || jsonb_build_object(v_task, jsonb_build_object(
            'divisor', least(8 * coalesce((v_timeouts -> v_task ->> 'divisor')::integer, 1), 32768),
            'at', pgbaton._micros(at)
        ));
    end if;
    if v_task = 'run_schedules' then
        perform pgbaton._record_late_call(at);  -- the task's own record was undone
    end if;
    perform pgbaton._save_repair_cursor('timeouts', nullif(v_timeouts, '{}'));
    perform pgbaton._save_repair_cursor('unfinished', nullif(progress -> 'unfinished', '[]'));
    perform pgbaton._save_repair_cursor('places', nullif(progress -> 'places', '{}'));
    return jsonb '{}';
end;
$$;
