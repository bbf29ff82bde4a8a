-- The list of maintenance tasks: each stored name, its function and the type of its argument. Runs one step of the
-- named task, and returns the counts that it adds to the result of run_maintenance. Errors are raised; _try_step
-- catches them. The names are stored in upkeep_failure.
-- subject: the task's argument. since, max_spans: where a scan of spans starts, and how many it takes.
-- is_finder, with_deferred: used only by _run_claim_task.
create or replace function pgbaton._maintenance_task(
    task text, at timestamptz, subject text, since timestamptz, max_spans integer, is_finder boolean default false,
    with_deferred boolean default false
)
returns jsonb
language plpgsql volatile
as $$
begin
    case task
        -- 1. Claim tasks, for _run_claim_task. They come first because claims pay for each comparison.
        when 'released keys' then
            if is_finder then
                return pgbaton._find_events(subject::bigint, with_deferred);
            end if;
            perform pgbaton._process_event_batch(subject::bigint);
        when 'due jobs' then
            if is_finder then
                return pgbaton._find_due_spans(at, since, max_spans);
            end if;
            return pgbaton._task_make_jobs_due(at, since, max_spans, subject::bigint);
        when 'ended leases' then
            if is_finder then
                return pgbaton._find_expired_leases(at, since, max_spans);
            end if;
            return pgbaton._task_recover_leases(at, since, max_spans, subject::bigint);
        when 'released key' then perform pgbaton._process_event_batch(subject::bigint, subject::bigint);
        when 'putting off' then perform pgbaton._defer_span(subject::bigint, at);
        when 'putting off a key' then perform pgbaton._task_defer_event(subject::bigint);

        -- 2. Tasks that have only an action. The sweep and its parts:
        when 'sweep' then
            return pgbaton._sweep(not pgbaton._was_maintained(date_bin('10 minutes', at, 'epoch'), at));
        when 'times ahead' then perform pgbaton._task_repair_future_times(at);
        when 'scan bounds' then perform pgbaton._repair_scan_bounds(at, with_lanes => false);
        when 'all scan bounds' then perform pgbaton._task_repair_all_scan_bounds(at);
        when 'late events' then perform pgbaton._renumber_events(subject::xid8);
        when 'rewinds' then perform pgbaton._renumber_rewinds(subject::xid8);
        when 'lanes' then return jsonb_build_object('lanes_rewound', pgbaton._recheck_watermarks(subject::xid8));
        when 'late turns' then perform pgbaton._recheck_turns(subject::xid8);
        when 'watermarks' then perform pgbaton._task_drop_watermarks(at);
        when 'lost events' then perform pgbaton._task_restore_events();
        when 'lost turns' then perform pgbaton._restore_turns(pgbaton._row_limit_in_time(2000));
        -- Schedules, and repair after a clock change:
        when 'schedules' then return pgbaton._run_schedules(at);
        when 'schedule' then return jsonb_build_object('scheduled', pgbaton._run_schedule(subject, at));
        when 'error of a schedule' then perform pgbaton._record_schedule_error(subject::jsonb);
        when 'clock' then return pgbaton._repair_clock(at);
        when 'times of a schedule' then perform pgbaton._task_repair_schedule_times(at, subject);
        -- Cleanup:
        when 'retention' then return pgbaton._expire_jobs(at);
        when 'orphans' then return pgbaton._delete_orphans(at);
        when 'answers' then perform pgbaton._expire_answers(at);
        when 'sleepers' then perform pgbaton._compact_sleepers();
        when 'suspect jobs' then perform pgbaton._task_expire_suspects(at);
        when 'tenants' then perform pgbaton._expire_tenant_rows(at);
        when 'roles' then perform pgbaton._follow_roles();
        when 'inbox' then perform pgbaton._empty_inbox();
        -- The runner's own bookkeeping:
        when 'sequences' then return jsonb_build_object('behind', exists (select from pgbaton._sequences_behind()));
        when 'note of the time' then perform pgbaton._task_record_run(at);
        when 'note of failures' then perform pgbaton._record_failures(at, subject::jsonb);
        when 'failures that are over' then perform pgbaton._clear_failures(at, subject::jsonb);
        when 'failures of late' then return pgbaton._task_list_recent_failures(at);
        when 'progress' then return pgbaton._task_read_progress(at);
        when 'note of progress' then perform pgbaton._task_record_progress(at, subject::jsonb);
        when 'place of a task' then return jsonb_build_object('place', pgbaton._repair_cursor(subject));
        when 'note of a place' then
            perform pgbaton._save_repair_cursor(subject::jsonb ->> 0, nullif(subject::jsonb -> 1, 'null'));

        -- 3. Row tasks, for _run_task. Without a subject, a task only finds a bounded number of rows. Most lock them
        -- and skip locked ones, so that the next step, which gets some of their names, need not wait.
        when 'log of blocked keys' then return pgbaton._task_log_key_blocks(at, pgbaton._row_names(subject)::bigint[]);
        when 'ends of blocks' then return pgbaton._task_end_key_blocks(at, pgbaton._row_names(subject)::bigint[]);
        when 'blocks of long ago' then
            return pgbaton._task_expire_key_blocks(at, pgbaton._row_names(subject)::bigint[]);
        when 'dedup ids' then return pgbaton._task_expire_dedup_ids(at, pgbaton._row_names(subject));
        when 'rows staged by Spark' then return pgbaton._task_expire_spark_chunks(at, pgbaton._row_names(subject));
        when 'runs of Spark' then return pgbaton._task_expire_spark_runs(at, pgbaton._row_names(subject));
        when 'sleepers that are gone' then
            return pgbaton._task_delete_dead_sleepers(pgbaton._row_names(subject)::bigint[]);
        when 'workers' then return pgbaton._task_expire_workers(at, pgbaton._row_names(subject));
        when 'samples' then return pgbaton._task_sample_queues(at, pgbaton._row_names(subject)::integer[]);
        when 'lease losses' then return pgbaton._task_merge_lease_losses(pgbaton._row_names(subject)::integer[]);
        when 'keys' then return pgbaton._task_repair_keys(pgbaton._row_names(subject));
        when 'key locks' then return pgbaton._task_expire_key_locks(at, pgbaton._row_names(subject));
        when 'rates of keys' then return pgbaton._task_repair_key_rates(at, pgbaton._row_names(subject)::integer[]);
        when 'starts of keys' then return pgbaton._task_expire_key_starts(at, pgbaton._row_names(subject));
        when 'deadlines' then
            return pgbaton._task_expire_waiting(at, pgbaton._row_names(subject)::integer[], max_spans);
        when 'dead letters' then return pgbaton._task_expire_dead_letters(at, pgbaton._row_names(subject)::bigint[]);
        when 'idle lanes' then return pgbaton._task_delete_idle_lanes(at, pgbaton._row_names(subject)::integer[]);
        -- Their rows are found page by page, in _expire_jobs and _delete_orphans:
        when 'finished jobs' then return pgbaton._task_delete_finished_jobs(at, pgbaton._row_names(subject)::bigint[]);
        when 'orphan jobs' then perform pgbaton._delete_job_data(pgbaton._row_names(subject)::bigint[]);
        else raise exception using
            errcode = 'case_not_found',
            message = format('maintenance step "%s" is unknown', task),
            hint = 'The steps are the cases of the function _maintenance_task.';
    end case;
    return jsonb '{}';
end;
$$;
