-- Row task: runs _repair_key_rates for the queues that have a rate per key.
-- If queue_ids is null, it only finds them.
create or replace function pgbaton._task_repair_key_rates(at timestamptz, queue_ids integer[])
returns jsonb
language plpgsql volatile
as $$
begin
    if queue_ids is null then
        return jsonb_build_object('rows', array(
            select l.queue_id::text from pgbaton.queue_limit as l where l.kind = 'key_rate' order by l.queue_id
        ));
    end if;
    perform pgbaton._repair_key_rates(at, queue_ids);
    return jsonb '{}';
end;
$$;
