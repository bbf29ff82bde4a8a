-- Finder for _run_claim_task: the id and name of the events to process, and the tasks that handle and defer one of
-- them.
create or replace function pgbaton._find_events(first_event_id bigint, with_deferred boolean)
returns jsonb
language plpgsql volatile
as $$
begin
    return jsonb_build_object('action', 'released key', 'deferral', 'putting off a key', 'rows', array(
        select jsonb_build_object(
            'id', r.id, 'name', r.queue_id || ' ' || coalesce(r.parent_id::text, r.singleton_key, '')
        )
        from pgbaton.baton_release as r
        where r.id >= first_event_id or (with_deferred and r.id < 0)
        order by r.id
        limit 1000
    ));
end;
$$;
