-- Row task: logs the jobs that have blocked their key for a long time.
-- If job_ids is null, it only finds them.
create or replace function pgbaton._task_log_key_blocks(at timestamptz, job_ids bigint[])
returns jsonb
language plpgsql volatile
as $$
begin
    if job_ids is null then
        return jsonb_build_object('rows', pgbaton._new_key_blocks(at));
    end if;
    perform pgbaton._log_key_blocks(at, job_ids);
    return jsonb '{}';
end;
$$;
