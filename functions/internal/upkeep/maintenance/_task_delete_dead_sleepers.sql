-- Row task: deletes the registrations of idle workers that are gone.
-- If sleeper_ids is null, it only finds them.
create or replace function pgbaton._task_delete_dead_sleepers(sleeper_ids bigint[])
returns jsonb
language plpgsql volatile
as $$
begin
    if sleeper_ids is null then
        return jsonb_build_object('rows', pgbaton._dead_sleepers());
    end if;
    delete from pgbaton.sleeper as s where s.id = any (sleeper_ids);
    return jsonb '{}';
end;
$$;
