-- Calls a task with the names of its rows, and bisects a batch that fails to isolate the bad rows. Returns the
-- counts, and under "failed" the error of each bad row, or one error for the task if no single row is the cause.
-- Stops after 20 bad rows, or when its share of the _time_left is used; "next" is then the first row that it left.
-- skipped: rows that failed recently and are not tried, as _name_of_row names them.
create or replace function pgbaton._bisect_rows(task text, at timestamptz, names text[], skipped text[])
returns jsonb
language plpgsql volatile
as $$
declare
    -- A timeout would undo the whole task, so it takes only a share of the time, in batches that start small.
    v_deadline constant timestamptz := case
        when pgbaton._time_left() is not null then pgbaton._deadline(pgbaton._time_left() / 6)
    end;
    v_rows text[] := array(
        select r.name from unnest(names) with ordinality as r (name, ordinal)
        where pgbaton._name_of_row(task, r.name) <> all (skipped)
        order by r.ordinal
    );
    v_first integer := 1;
    v_size integer := least(cardinality(v_rows), case
        when pgbaton._time_left() < '1 minute' or pgbaton._batch_divisor() > 1 then pgbaton._row_limit_in_time(16)
    end);
    v_result jsonb;
    v_error jsonb;
    v_counts jsonb := jsonb '{}';
    v_failed jsonb := jsonb '{}';
    v_lock_timeouts integer := 0;
    v_has_succeeded boolean := false;
begin
    while v_first <= cardinality(v_rows) loop
        if v_first > 1 and pgbaton._is_past(v_deadline) then
            v_counts := v_counts || jsonb_build_object('next', v_rows[v_first]);
            exit;
        end if;
        v_result := pgbaton._try_task(
            task, at, v_rows[v_first:v_first + v_size - 1], max_wait => case when v_lock_timeouts >= 3 then '1ms' end
        );
        v_error := v_result -> 'failed' -> task;
        if v_error is null then
            v_has_succeeded := true;
            v_counts := pgbaton._add_counts(v_counts, v_result);
            v_first := v_first + v_size;
            v_size := v_size * 2;
            continue;
        end if;
        v_lock_timeouts := v_lock_timeouts + (v_error ->> 'code' = '55P03')::integer;
        if v_size > 1 and v_error ->> 'code' !~ '^(53|57|58)' then
            v_size := (least(v_size, cardinality(v_rows) - v_first + 1) + 1) / 2;
            continue;
        end if;
        -- No row is to blame if the server lacks a resource, or if the first three rows and the last one all fail, as
        -- with a locked table. Trying the last keeps a few bad rows at the front from starving the others.
        if v_first = 3 and not v_has_succeeded and cardinality(v_rows) > 3 and v_size = 1 then
            v_rows := v_rows[:3] || v_rows[cardinality(v_rows)] || v_rows[4:cardinality(v_rows) - 1];
        elsif v_size > 1 or (v_first >= 3 and not v_has_succeeded) then
            v_failed := jsonb_build_object(task, v_error);
            exit;
        end if;
        v_failed := v_failed || jsonb_build_object(pgbaton._name_of_row(task, v_rows[v_first]), v_error);
        exit when (select count(*) from jsonb_object_keys(v_failed)) = 20;
        v_first := v_first + 1;
    end loop;
    return case when v_failed = '{}' then v_counts else v_counts || jsonb_build_object('failed', v_failed) end;
end;
$$;
