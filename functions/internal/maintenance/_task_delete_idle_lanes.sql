-- Row task: deletes unused lanes, once no daily partitions are left.
-- If queue_ids is null, it only finds them.
create or replace function pgbaton._task_delete_idle_lanes(at timestamptz, queue_ids integer[])
returns jsonb
language plpgsql volatile
as $$
begin
    if queue_ids is null then
        return jsonb_build_object(
            'rows', case when pgbaton._has_daily_partitions() then '{}' else pgbaton._queues_to_prune(at) end
        );
    end if;
    perform pgbaton._delete_idle_lanes(queue_ids);
    return jsonb '{}';
end;
$$;
