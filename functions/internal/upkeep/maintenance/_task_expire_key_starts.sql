-- Row task: deletes the starts that no longer count against the rate of their key.
-- If names is null, it only finds them.
create or replace function pgbaton._task_expire_key_starts(at timestamptz, names text[])
returns jsonb
language plpgsql volatile
as $$
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._old_key_starts(at));
    end if;
    perform pgbaton._delete_key_starts(at, names);
    return jsonb '{}';
end;
$$;
