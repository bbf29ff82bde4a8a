-- Row task: takes this minute's samples for queue_history.
-- If queue_ids is null, it only finds them.
create or replace function pgbaton._task_sample_queues(at timestamptz, queue_ids integer[])
returns jsonb
language plpgsql volatile
as $$
begin
    if queue_ids is null then
        return jsonb_build_object('rows', pgbaton._queues_to_sample(null, at)::text[]);
    end if;
    perform pgbaton._sample_queues(queue_ids);
    return jsonb '{}';
end;
$$;
