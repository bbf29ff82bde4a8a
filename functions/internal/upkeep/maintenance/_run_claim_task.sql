-- Runs a claim task of _maintenance_task, and returns its counts, and its errors under "failed". The usual case is one
-- step for all rows, without the finder. If that fails, the rows are tried singly and each bad one is deferred. Unlike
-- _run_rows it does not stop early, because the next claim would fail on any bad row that is left.
-- since, max_spans: for the tasks on spans. first_event_id: for the task on events.
-- with_deferred: also retries the events that were deferred.
create or replace function pgbaton._run_claim_task(
    task text, at timestamptz, since timestamptz default null, max_spans integer default null,
    first_event_id bigint default null, with_deferred boolean default false
)
returns jsonb
language plpgsql volatile
as $$
declare
    v_result jsonb := pgbaton._try_step(task, at, first_event_id::text, since, max_spans);
    v_error jsonb;
    v_found jsonb;
    v_row jsonb;
    v_counts jsonb;
    v_failed jsonb;
begin
    if not (v_result ? 'failed' or with_deferred) then
        return v_result;
    end if;
    v_error := jsonb_path_query_first(v_result, '$.failed.*');
    -- A locked table or a full disk would fail every row.
    if v_error ->> 'code' ~ '^(53|55|57|58)' then
        return jsonb_build_object('failed', jsonb_build_object(task, v_error));
    end if;

    -- If the step succeeded, only deferred events remain to be tried.
    v_found := pgbaton._maintenance_task(
        task, at, case when v_error is not null then first_event_id::text end, since, max_spans,
        is_finder => true, with_deferred => with_deferred
    );
    v_counts := jsonb '{}';
    v_failed := jsonb '{}';
    for v_row in select jsonb_array_elements(v_found -> 'rows') loop
        v_result := pgbaton._try_step(v_found ->> 'action', at, v_row ->> 'id', since, 1);
        v_error := jsonb_path_query_first(v_result, '$.failed.*');
        if v_error is null then
            v_counts := pgbaton._add_counts(v_counts, v_result);
        else
            perform pgbaton._try_step(v_found ->> 'deferral', at, v_row ->> 'id');
            v_failed := v_failed || jsonb_build_object(pgbaton._name_of_row(task, v_row ->> 'name'), v_error);
        end if;
    end loop;
    return case when v_failed = '{}' then v_counts else v_counts || jsonb_build_object('failed', v_failed) end;
end;
$$;
