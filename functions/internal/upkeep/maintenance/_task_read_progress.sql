-- What _task_record_progress stored: whether the last call of run_maintenance left work, and the recent timeouts.
create or replace function pgbaton._task_read_progress(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
begin
    return jsonb_build_object('is_unfinished', pgbaton._repair_cursor('unfinished') is not null, 'timeouts', (
        select coalesce(jsonb_object_agg(t.step, t.timeout), '{}')
        from jsonb_each(pgbaton._repair_cursor('timeouts')) as t (step, timeout)
        where pgbaton._from_micros((t.timeout ->> 'at')::bigint) between at - interval '30 minutes' and at
    ));
end;
$$;
