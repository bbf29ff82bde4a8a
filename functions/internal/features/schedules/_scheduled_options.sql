-- The options of the job for next_run_at: those of the schedule, with that time added as a header.
create or replace function pgbaton._scheduled_options(schedule pgbaton.schedule)
returns pgbaton.job_options
language plpgsql stable parallel safe
as $$
declare
    v_options pgbaton.job_options := schedule.options;
begin
    v_options.headers := coalesce(v_options.headers, '{}') || jsonb_build_object(
        'pgbaton-scheduled-at', to_char(schedule.next_run_at at time zone 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')
    );
    return v_options;
end;
$$;
