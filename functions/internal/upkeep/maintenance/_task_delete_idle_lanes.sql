-- Row task: deletes unused lanes.
-- If queue_ids is null, it only finds them.
create or replace function pgbaton._task_delete_idle_lanes(at timestamptz, queue_ids integer[])
returns jsonb
language plpgsql volatile
as $$
begin
    if queue_ids is null then
        return jsonb_build_object('rows', pgbaton._queues_to_prune(at));
    end if;
    perform pgbaton._delete_idle_lanes(queue_ids);
    return jsonb '{}';
end;
$$;
