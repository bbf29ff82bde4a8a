-- Validates and returns a schedule without storing it. Its first run is the first time later than after. Raises PB003,
-- PB005, PB010, PB011, 22004 or 22023.
create or replace function pgbaton._new_schedule(
    name text, queue pgbaton.queue, cron text, time_zone text, payload jsonb, priority integer, singleton_key text,
    job_type text, tags text[], missed_runs text, options pgbaton.job_options, after timestamptz,
    expires_in interval default null
)
returns pgbaton.schedule
language plpgsql volatile
as $$
declare
    v_new pgbaton.schedule;
begin
    if name is null or name = '' or octet_length(name) > 255 then
        raise exception using
            errcode = case when name is null then 'null_value_not_allowed' else 'invalid_parameter_value' end,
            message = 'the name of a schedule is null, empty or longer than 255 bytes',
            hint = 'Give it a name, for example nightly-report.';
    end if;
    perform pgbaton._check_cron_size(cron, time_zone);
    perform pgbaton._check_payload(payload);
    perform pgbaton._check_key(queue, singleton_key);
    perform pgbaton._check_deadline(null, expires_in);
    if missed_runs is null or missed_runs not in ('coalesce', 'skip', 'all') then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('missed_runs is %s', coalesce(pgbaton._quoted(missed_runs), 'null')),
            hint = 'Pass ''coalesce'' (one job for all), ''skip'' (none) or ''all'' (one each).';
    end if;
    -- pg_timezone_names reads every zone file, so the default is not looked up.
    v_new.time_zone := case when time_zone = 'UTC' then time_zone else (
        select case when pgbaton._cron_zone(time_zone) = time_zone then z.name else upper(time_zone) end
        from pg_timezone_names as z
        where lower(z.name collate "C") = lower(pgbaton._cron_zone(time_zone) collate "C")
        limit 1
    ) end;
    if v_new.time_zone is null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('time zone %s is unknown', coalesce(pgbaton._quoted(time_zone), 'null')),
            hint = 'Pass a name of pg_timezone_names, for example Europe/Berlin.';
    end if;
    v_new.next_run_at := pgbaton._cron_next(cron, time_zone, after);
    if v_new.next_run_at is null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('cron expression %s matches no date', pgbaton._quoted(cron)),
            hint = 'Check its day and month fields.';
    end if;
    perform pgbaton._lane_id(queue, priority, job_type, tags);
    select
        name, queue.id, cron, payload, priority, singleton_key, job_type,
        pgbaton._normalize_tags(tags), missed_runs, false, pgbaton._now()
    into v_new.name, v_new.queue_id, v_new.cron, v_new.payload, v_new.priority, v_new.singleton_key, v_new.job_type,
        v_new.tags, v_new.missed_runs, v_new.is_paused, v_new.created_at;
    v_new.options := options;
    v_new.expires_in := expires_in;
    v_new.has_default_zone := false;
    perform pgbaton._check_headers((pgbaton._scheduled_options(v_new)).headers);
    return v_new;
end;
$$;
