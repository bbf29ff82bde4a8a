-- Records the parents of one job that was enqueued with a run_at of infinity. The caller has checked that they exist.
-- run_at: its real due time. own_ids: jobs that the same call enqueued. Raises PB002 for a cycle.
create or replace function pgbaton._add_edges(
    child_id bigint, parent_ids bigint[], on_failed text, run_at timestamptz, own_ids bigint[] default '{}'
)
returns void
language plpgsql volatile
as $$
declare
    v_child constant pgbaton.span := pgbaton._live_span(child_id);
begin
    -- Ids ascend within a call, so only a parent at or above the child's id can close a cycle.
    if child_id <= any (parent_ids) then
        perform pgbaton._refuse_cycle(child_id, p.id) from unnest(parent_ids) as p (id)
        where p.id = child_id or p.id > child_id and p.id = any (own_ids);
    end if;
    perform pgbaton._insert_dependencies(
        v_child.queue_id, array[child_id], array[v_child.day],
        array[jsonb_build_object('after', parent_ids, 'on_failed', on_failed, 'run_at', run_at)], own_ids
    );
end;
$$;
