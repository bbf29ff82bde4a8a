-- The list of maintenance tasks. Runs one step of the named task, and returns the counts that it adds to the result of
-- run_maintenance. Errors are raised; _try_step catches them. The names are stored in upkeep_failure and are used by
-- calls that run during an upgrade, so they must not change.
-- subject: the task's argument. since, max_spans: where a scan of spans starts, and how many it takes.
-- is_finder, with_deferred: used only by _run_claim_task.
create or replace function pgbaton._maintenance_task(
    task text, at timestamptz, subject text, since timestamptz, max_spans integer, is_finder boolean default false,
    with_deferred boolean default false
)
returns jsonb
language plpgsql volatile
as $$
declare
    v_is_row_task boolean;
    v_rows text[];
begin
    case task
        -- 1. Claim tasks, for _run_claim_task. They come first because claims pay for each comparison. The finder
        -- returns the id and name of each row, and the tasks that handle and defer a single id.
        when 'released keys' then
            if is_finder then
                return jsonb_build_object('action', 'released key', 'deferral', 'putting off a key', 'rows', array(
                    select jsonb_build_object(
                        'id', r.id, 'name', r.queue_id || ' ' || coalesce(r.parent_id::text, r.singleton_key, '')
                    )
                    from pgbaton.baton_release as r
                    where r.id >= subject::bigint or (with_deferred and r.id < 0)
                    order by r.id
                    limit 1000
                ));
            end if;
            perform pgbaton._process_event_batch(subject::bigint);
        when 'due jobs' then
            if is_finder then
                return jsonb_build_object('action', task, 'deferral', 'putting off', 'rows', array(
                    select jsonb_build_object('id', s.lo, 'name', s.lo) from only pgbaton.span as s
                    where not s.ready and s.state in ('pending', 'retry', 'unknown_retry')
                        and s.run_at >= since and s.run_at <= at
                    limit max_spans
                ));
            end if;
            if pgbaton._has_holds() and subject is null then
                perform pgbaton._make_turns_due(since, at, max_spans);
            end if;
            return jsonb_build_object('made_due', pgbaton._make_due(since, at, max_spans, subject::bigint));
        when 'ended leases' then
            if is_finder then
                return jsonb_build_object('action', task, 'deferral', 'putting off', 'rows', array(
                    select jsonb_build_object('id', s.lo, 'name', s.lo) from pgbaton.held_span as s
                    where s.state in ('active', 'cancelling') and s.lease_until >= since and s.lease_until < at
                    limit max_spans
                ));
            end if;
            return jsonb_build_object('recovered', pgbaton._recover(
                pgbaton._detach_expired_leases(since, at, max_spans, null, subject::bigint), 'the lease ended'
            ));
        when 'released key' then perform pgbaton._process_event_batch(subject::bigint, subject::bigint);
        when 'putting off' then perform pgbaton._defer_span(subject::bigint, at);
        when 'putting off a key' then
            -- Claims read only positive ids.
            update pgbaton.baton_release as r set id = -r.id where r.id = subject::bigint and r.id > 0;

        -- 2. Tasks that have only an action. The sweep and its parts:
        when 'sweep' then
            return pgbaton._sweep(not pgbaton._was_maintained(date_bin('10 minutes', at, 'epoch'), at));
        when 'times ahead' then perform pgbaton._drop_future_watermarks(at);
        when 'scan bounds' then perform pgbaton._repair_scan_bounds(at, with_lanes => false);
        when 'all scan bounds' then
            perform pgbaton._repair_scan_bounds(at, with_lanes => true);
            perform pgbaton._check_proven_watermarks();
            perform pgbaton._repair_tenant_watermarks(pgbaton._row_limit_in_time(5000));
        when 'late events' then perform pgbaton._renumber_events(subject::xid8);
        when 'rewinds' then perform pgbaton._renumber_rewinds(subject::xid8);
        when 'lanes' then return jsonb_build_object('lanes_rewound', pgbaton._recheck_watermarks(subject::xid8));
        when 'late turns' then perform pgbaton._recheck_turns(subject::xid8);
        when 'watermarks' then perform pgbaton._drop_watermarks(at, pg_snapshot_xmin(pg_current_snapshot()));
        when 'lost events' then
            perform pgbaton._restore_deferred_events();
            perform pgbaton._restore_holder_events(pgbaton._row_limit_in_time(2000));
            perform pgbaton._restore_parent_events(pgbaton._row_limit_in_time(2000));
        when 'lost turns' then perform pgbaton._restore_turns(pgbaton._row_limit_in_time(2000));
        -- Schedules, and repair after a clock change:
        when 'schedules' then return pgbaton._run_schedules(at);
        when 'schedule' then return jsonb_build_object('scheduled', pgbaton._run_schedule(subject, at));
        when 'error of a schedule' then perform pgbaton._record_schedule_error(subject::jsonb);
        when 'clock' then return pgbaton._repair_clock(at);
        when 'times of a schedule' then
            update pgbaton.schedule as s
            set next_run_at = least(s.next_run_at, pgbaton._cron_next(s.cron, s.time_zone, at)),
                last_run_at = least(s.last_run_at, at)
            where s.name = subject;
        -- Cleanup:
        when 'retention' then return pgbaton._expire_jobs(at);
        when 'orphans' then return pgbaton._delete_orphans(at);
        when 'sleepers' then perform pgbaton._compact_sleepers();
        when 'suspect jobs' then perform pgbaton._delete_lease_failures(at);
        when 'tenants' then perform pgbaton._expire_tenant_rows(at);
        when 'inbox' then perform pgbaton._empty_inbox();
        -- The runner's own bookkeeping:
        when 'sequences' then return jsonb_build_object('behind', exists (select from pgbaton._sequences_behind()));
        when 'note of the time' then
            insert into pgbaton.watermark (kind, lane_id, value, below_xid, recorded_at)
            values ('maintenance', 0, pgbaton._micros(at), pg_current_xact_id(), at);
        when 'note of failures' then perform pgbaton._record_failures(at, subject::jsonb);
        when 'failures that are over' then perform pgbaton._clear_failures(at, subject::jsonb);
        when 'failures of late' then  -- under ten minutes, so that the tenth run from now tries the row again
            return jsonb_build_object('names', array(
                select u.name from pgbaton.upkeep_failure as u
                where u.name ~ ' "' and u.failed_at between at - interval '9 minutes' and at
            ));
        else v_is_row_task := true;
    end case;
    if v_is_row_task is null then
        return jsonb '{}';
    end if;

    -- 3. Row tasks, for _run_task. Without a subject, the finder names a bounded number of rows. Most finders lock them
    -- and skip locked ones, so that the action need not wait. The action gets some of the names as a JSON array.
    v_rows := array(select jsonb_array_elements_text(subject::jsonb));
    case task
        when 'log of blocked keys' then
            if subject is null then
                return jsonb_build_object('rows', pgbaton._new_key_blocks(at));
            end if;
            perform pgbaton._log_key_blocks(at, v_rows::bigint[]);
        when 'ends of blocks' then
            if subject is null then
                return jsonb_build_object('rows', pgbaton._ended_key_blocks(at));
            end if;
            update pgbaton.key_block as b set ended_at = at
            where b.ended_at is null and b.job_id = any (v_rows::bigint[]);
        when 'blocks of long ago' then
            if subject is null then
                return jsonb_build_object('rows', pgbaton._old_key_blocks(at));
            end if;
            delete from pgbaton.key_block as b where b.job_id = any (v_rows::bigint[]);
        when 'dedup ids' then
            if subject is null then
                return jsonb_build_object('rows', pgbaton._old_dedup_ids(at));
            end if;
            perform pgbaton._delete_dedup_ids(at, v_rows);
        when 'rows staged by Spark' then
            if subject is null then
                return jsonb_build_object('rows', pgbaton._old_chunks(at));
            end if;
            perform pgbaton._drop_chunks(v_rows);
        when 'runs of Spark' then
            if subject is null then
                return jsonb_build_object('rows', pgbaton._old_runs(at));
            end if;
            perform pgbaton._delete_runs(at, v_rows);
        when 'sleepers that are gone' then
            if subject is null then
                return jsonb_build_object('rows', pgbaton._dead_sleepers());
            end if;
            delete from pgbaton.sleeper as s where s.id = any (v_rows::bigint[]);
        when 'workers' then  -- they accumulate, since a worker may have a new id at each start
            if subject is null then
                return jsonb_build_object('rows', array(
                    select w.worker_id from pgbaton.worker as w
                    where w.heartbeat_at < at - interval '1 day'
                    limit 10000
                    for update skip locked
                ));
            end if;
            delete from pgbaton.worker as w where w.worker_id = any (v_rows) and w.heartbeat_at < at - interval '1 day';
        when 'samples' then
            if subject is null then
                return jsonb_build_object('rows', pgbaton._queues_to_sample(null, at)::text[]);
            end if;
            perform pgbaton._sample_queues(v_rows::integer[]);
        when 'lease losses' then
            if subject is null then
                return jsonb_build_object('rows', pgbaton._lease_losses_to_merge());
            end if;
            perform pgbaton._merge_lease_losses(v_rows::integer[]);
        when 'keys' then
            if subject is null then
                return jsonb_build_object('rows', pgbaton._keys_to_repair(pgbaton._row_limit_in_time(10000)));
            end if;
            return jsonb_build_object('keys_healed', pgbaton._repair_keys(v_rows));
        when 'key locks' then
            if subject is null then
                return jsonb_build_object('rows', array(
                    select l.queue_id || ' ' || l.singleton_key from pgbaton.baton_lock as l
                    where l.expires_at <= at
                    order by l.expires_at
                    limit pgbaton._row_limit_in_time(100000)
                ));
            end if;
            perform pgbaton._expire_key_locks(at, v_rows);
        when 'rates of keys' then
            if subject is null then
                return jsonb_build_object('rows', array(
                    select l.queue_id::text from pgbaton.queue_limit as l where l.kind = 'key_rate' order by l.queue_id
                ));
            end if;
            perform pgbaton._repair_key_rates(at, v_rows::integer[]);
        when 'starts of keys' then
            if subject is null then
                return jsonb_build_object('rows', pgbaton._old_key_starts(at));
            end if;
            perform pgbaton._delete_key_starts(at, v_rows);
        when 'dead letters' then
            if subject is null then
                return jsonb_build_object('rows', pgbaton._old_dead_letters(at));
            end if;
            return jsonb_build_object('dead_letters_expired', pgbaton._expire_dead_letters(v_rows::bigint[]));
        when 'idle lanes' then
            if subject is null then
                return jsonb_build_object(
                    'rows', case when pgbaton._has_daily_partitions() then '{}' else pgbaton._queues_to_prune(at) end
                );
            end if;
            perform pgbaton._delete_idle_lanes(v_rows::integer[]);
        when 'finished jobs' then  -- found page by page in _expire_jobs
            return jsonb_build_object(
                'jobs_expired', pgbaton._delete_finished(pgbaton._lock_expired_history(at, v_rows::bigint[]))
            );
        when 'orphan jobs' then  -- found page by page in _delete_orphans
            perform pgbaton._delete_job_data(v_rows::bigint[]);
        -- The daily partitions of earlier versions:
        when 'jobs of old days' then
            if subject is null then
                return jsonb_build_object('rows', pgbaton._days_to_empty(at));
            end if;
            perform pgbaton._empty_days(at, v_rows::date[]);
        when 'days' then
            if subject is null then
                return jsonb_build_object('rows', pgbaton._droppable_days(at));
            end if;
            return jsonb_build_object('days_dropped', pgbaton._drop_empty_days(at, v_rows::date[]));
        when 'partitions' then  -- requested only by an earlier version's call that runs during the upgrade
            return jsonb '{"rows": []}';
        else raise exception using
            errcode = 'case_not_found',
            message = format('maintenance step "%s" is unknown', task),
            hint = 'The steps are the cases of the function _maintenance_task.';
    end case;
    return jsonb '{}';
end;
$$;
