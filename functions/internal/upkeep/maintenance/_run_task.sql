-- Runs a task of _maintenance_task. If it is a row task, the first step is its finder, and _run_rows handles the rows.
-- They start with the one that the last call left, because some finders return the same rows every time.
-- Returns the task's counts, and its errors under "failed". skipped: as in _run_rows.
create or replace function pgbaton._run_task(task text, at timestamptz, skipped text[])
returns jsonb
language plpgsql volatile
as $$
declare
    v_result jsonb := pgbaton._try_step(task, at);
    v_rows text[];
    v_place text;
    v_start integer;
    v_next text;
begin
    if not v_result ? 'rows' then
        return v_result;
    end if;
    v_rows := array(select jsonb_array_elements_text(v_result -> 'rows'));
    if cardinality(v_rows) > 1 then
        v_place := pgbaton._try_step('place of a task', at, task) ->> 'place';
    end if;
    v_start := coalesce(array_position(v_rows, v_place), 1);
    v_result := pgbaton._run_rows(task, at, v_rows[v_start:] || v_rows[:v_start - 1], skipped);
    -- The pass is complete once it has reached the last row.
    v_next := case when array_position(v_rows, v_result ->> 'next') > v_start then v_result ->> 'next' end;
    if v_next is distinct from v_place then
        perform pgbaton._try_step('note of a place', at, jsonb_build_array(task, v_next)::text);
    end if;
    perform pgbaton._note_work_left(v_next is not null);
    return v_result - 'next';
end;
$$;
