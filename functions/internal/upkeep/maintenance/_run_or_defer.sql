-- Runs a claim task, and returns its counts, and its errors under "failed". The usual case is one step for all rows. If
-- that fails, the rows are tried singly and each bad one is deferred. Unlike _bisect_rows it does not stop early,
-- because the next claim would fail on any bad row that is left.
-- since, max_spans: for make_jobs_due and recover_leases. first_event_id: for process_events.
-- with_deferred: also retries the events that were deferred.
create or replace function pgbaton._run_or_defer(
    task text, at timestamptz, since timestamptz default null, max_spans integer default null,
    first_event_id bigint default null, with_deferred boolean default false
)
returns jsonb
language plpgsql volatile
as $$
declare
    v_result jsonb := pgbaton._try_task(task, at, first_event_id, since, max_spans);
    v_error jsonb;
    v_ids bigint[];
    v_names text[];
    v_counts jsonb;
    v_failed jsonb;
begin
    if not (v_result ? 'failed' or with_deferred) then
        return v_result;
    end if;
    v_error := v_result -> 'failed' -> task;
    -- A locked table or a full disk would fail every row.
    if v_error ->> 'code' ~ '^(53|55|57|58)' then
        return v_result;
    end if;

    if task = 'process_events' then
        -- If the step succeeded, only deferred events remain to be tried.
        first_event_id := case when v_error is not null then first_event_id end;
        select array_agg(e.id), array_agg(e.name) into v_ids, v_names
        from (
            select r.id, r.queue_id || ' ' || coalesce(r.parent_id::text, r.singleton_key, '') as name
            from pgbaton.baton_release as r
            where r.id >= first_event_id or (with_deferred and r.id < 0)
            order by r.id
            limit 1000
        ) as e;
    elsif task = 'make_jobs_due' then
        v_ids := array(
            select s.lo from only pgbaton.span as s
            where not s.ready and s.state in ('pending', 'retry', 'unknown_retry')
                and s.run_at >= since and s.run_at <= at
            limit max_spans
        );
    else
        v_ids := array(
            select s.lo from pgbaton.held_span as s
            where s.state in ('active', 'cancelling') and s.lease_until >= since and s.lease_until < at
            limit max_spans
        );
    end if;
    v_counts := jsonb '{}';
    v_failed := jsonb '{}';
    for v_row in 1 .. coalesce(cardinality(v_ids), 0) loop
        v_result := pgbaton._try_task(task, at, v_ids[v_row], since, max_rows => 1, only_id => v_ids[v_row]);
        v_error := v_result -> 'failed' -> task;
        if v_error is null then
            v_counts := pgbaton._add_counts(v_counts, v_result);
        else
            perform pgbaton._try_task(
                case when task = 'process_events' then 'defer_event' else 'defer_span' end, at, v_ids[v_row]
            );
            v_failed := v_failed || jsonb_build_object(
                pgbaton._name_of_row(task, coalesce(v_names[v_row], v_ids[v_row]::text)), v_error
            );
        end if;
    end loop;
    return case when v_failed = '{}' then v_counts else v_counts || jsonb_build_object('failed', v_failed) end;
end;
$$;
