-- Row task: deletes old chunks of rows that Spark staged.
-- If names is null, it only finds them.
create or replace function pgbaton._task_expire_spark_chunks(at timestamptz, names text[])
returns jsonb
language plpgsql volatile
as $$
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._old_chunks(at));
    end if;
    perform pgbaton._drop_chunks(names);
    return jsonb '{}';
end;
$$;
