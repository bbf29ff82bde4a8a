-- Row task: repairs the keys that _keys_to_repair finds.
-- If names is null, it only finds them.
create or replace function pgbaton._task_repair_keys(names text[])
returns jsonb
language plpgsql volatile
as $$
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._keys_to_repair(pgbaton._row_limit_in_time(10000)));
    end if;
    return jsonb_build_object('keys_healed', pgbaton._repair_keys(names));
end;
$$;
