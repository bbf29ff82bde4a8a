-- Records a job's progress. A null leaves a value unchanged. Returns ok, or cancel_requested if the job was cancelled:
-- stop and acknowledge.
-- progress: in percent, 0 to 100.
-- current_stage: what it is doing; truncated to 4,096 characters.
-- events_count: its events so far.
-- error_message: becomes the job's last error while the attempt goes on, as for a handler that hangs.
-- Raises PB002, PB003 (not running), PB004 (lease lost), 22004 or 22023.
create or replace function pgbaton.report_progress(
    job_id bigint,
    lease_token bigint,
    progress integer default null,
    current_stage text default null,
    events_count integer default null,
    error_message text default null
)
returns text
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_span pgbaton.span;
begin
    perform pgbaton._check_token(lease_token);
    if progress not between 0 and 100 or events_count < 0 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('progress is %s, events_count is %s', progress, events_count),
            hint = 'progress must be from 0 to 100, and events_count must not be negative.';
    end if;
    v_span := pgbaton._lock_leased_job(job_id, lease_token);
    if v_span.lo is null then
        perform pgbaton._raise_refusal(job_id, 'report_progress', true, lease_token);
    end if;

    insert into pgbaton.job_report as r (job_id, day, progress, current_stage, events_count)
    values (job_id, v_span.day, progress, pgbaton._truncate_text(current_stage, 4096), events_count)
    on conflict on constraint job_report_pkey do update
    set progress = coalesce(excluded.progress, r.progress),
        current_stage = coalesce(excluded.current_stage, r.current_stage),
        events_count = coalesce(excluded.events_count, r.events_count);
    if error_message <> '' then
        perform pgbaton._record_errors(array[v_span], array[job_id], array[error_message]);
    end if;
    return case when v_span.state = 'cancelling' then 'cancel_requested' else 'ok' end;
end;
$$;
