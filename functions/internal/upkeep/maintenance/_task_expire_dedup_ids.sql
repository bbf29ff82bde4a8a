-- Row task: deletes the dedup ids that have expired.
-- If names is null, it only finds them.
create or replace function pgbaton._task_expire_dedup_ids(at timestamptz, names text[])
returns jsonb
language plpgsql volatile
as $$
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._old_dedup_ids(at));
    end if;
    perform pgbaton._delete_dedup_ids(at, names);
    return jsonb '{}';
end;
$$;
