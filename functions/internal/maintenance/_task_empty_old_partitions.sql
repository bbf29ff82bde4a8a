-- Row task: empties the daily partitions of earlier versions.
-- If days is null, it only finds them.
create or replace function pgbaton._task_empty_old_partitions(at timestamptz, days date[])
returns jsonb
language plpgsql volatile
as $$
begin
    if days is null then
        return jsonb_build_object('rows', pgbaton._days_to_empty(at));
    end if;
    perform pgbaton._empty_days(at, days);
    return jsonb '{}';
end;
$$;
