-- Runs a task of run_maintenance, and returns its counts, and its errors under "failed". If the task returns "rows",
-- _bisect_rows passes them back to it.
-- skipped: as in _bisect_rows. place: the row to start with, which the last call returned under "next". Some tasks find
-- the same rows every time, and would otherwise never reach the last.
create or replace function pgbaton._run_periodic_task(task text, at timestamptz, skipped text[], place text)
returns jsonb
language plpgsql volatile
as $$
declare
    v_result jsonb := pgbaton._try_task(task, at);
    v_rows text[];
    v_start integer;
begin
    if coalesce(v_result -> 'rows', '[]') = '[]' then
        return v_result - 'rows';
    end if;
    v_rows := array(select jsonb_array_elements_text(v_result -> 'rows'));
    v_start := coalesce(array_position(v_rows, place), 1);
    v_result := pgbaton._bisect_rows(task, at, v_rows[v_start:] || v_rows[:v_start - 1], skipped);
    -- The pass is complete once it has reached the last row.
    if array_position(v_rows, v_result ->> 'next') > v_start then
        perform pgbaton._note_work_left();
        return v_result;
    end if;
    return v_result - 'next';
end;
$$;
