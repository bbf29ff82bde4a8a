-- Row task: drops the daily partitions of earlier versions once they are empty.
-- If days is null, it only finds them.
create or replace function pgbaton._task_drop_old_partitions(at timestamptz, days date[])
returns jsonb
language plpgsql volatile
as $$
begin
    if days is null then
        return jsonb_build_object('rows', pgbaton._droppable_days(at));
    end if;
    return jsonb_build_object('days_dropped', pgbaton._drop_empty_days(at, days));
end;
$$;
