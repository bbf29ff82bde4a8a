-- Row task: merges the rows that count the lost leases of a queue.
-- If queue_ids is null, it only finds them.
create or replace function pgbaton._task_merge_lease_losses(queue_ids integer[])
returns jsonb
language plpgsql volatile
as $$
begin
    if queue_ids is null then
        return jsonb_build_object('rows', pgbaton._lease_losses_to_merge());
    end if;
    perform pgbaton._merge_lease_losses(queue_ids);
    return jsonb '{}';
end;
$$;
