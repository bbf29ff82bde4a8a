-- Row task: deletes the records of old Spark runs.
-- If names is null, it only finds them.
create or replace function pgbaton._task_expire_spark_runs(at timestamptz, names text[])
returns jsonb
language plpgsql volatile
as $$
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._old_runs(at));
    end if;
    perform pgbaton._delete_runs(at, names);
    return jsonb '{}';
end;
$$;
