-- Row task: removes expired key locks. A name is a queue id, a space and the key.
-- If names is null, it only finds them.
create or replace function pgbaton._task_expire_key_locks(at timestamptz, names text[])
returns jsonb
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(100000);
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._found_rows(v_max_rows, array(
            select l.queue_id || ' ' || l.singleton_key from pgbaton.baton_lock as l
            where l.expires_at <= at
            order by l.expires_at
            limit v_max_rows
        )));
    end if;
    perform pgbaton._expire_key_locks(at, names);
    return jsonb '{}';
end;
$$;
