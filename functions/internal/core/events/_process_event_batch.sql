-- Processes events from the id released_from on; the sweep finds older ones. Handles one page of 1000, or up to ten
-- pages while rows move to or from deferred_release. only_id restricts it to one event. A full page also gets some
-- events of the other queues and tenants.
create or replace function pgbaton._process_event_batch(released_from bigint, only_id bigint default null)
returns void
language plpgsql volatile
as $$
declare
    v_is_snapshot_current constant boolean := pgbaton._snapshot_is_current();
    v_page pgbaton.baton_release[];
    v_events record;
    v_blocked pgbaton.baton_release[];
    v_blocked_ids bigint[];
    v_has_moved boolean;
begin
    for v_round in 1 .. 10 loop
        v_page := pgbaton._lock_events(released_from, only_id, v_is_snapshot_current);
        exit when cardinality(v_page) = 0;
        if only_id is null and cardinality(v_page) >= pgbaton._row_limit_in_time(1000) then
            v_page := v_page || array(
                select unnest(pgbaton._lock_events(o.id, o.id, v_is_snapshot_current))
                from pgbaton._events_of_others(v_page, released_from, least(cardinality(v_page), 200)) as o (id)
            );
        end if;
        select
            array_agg(r.queue_id) filter (where r.kind = 'key') as queue_ids,
            array_agg(r.singleton_key) filter (where r.kind = 'key') as keys,
            array_agg(distinct r.queue_id) filter (where r.kind = 'failed holders') as unblocked_queue_ids,
            array_agg(r.queue_id) filter (where r.kind = 'parent') as child_queue_ids,
            array_agg(r.parent_id) filter (where r.kind = 'parent') as parent_ids,
            array_agg(r.singleton_key) filter (where r.kind = 'parent') as labels,
            array_agg(r.id) filter (where r.kind = 'deferred keys') as deferred_ids
        into v_events
        from (select u.*, pgbaton._event_kind(u) as kind from unnest(v_page) as u offset 0) as r;
        v_blocked := array(select pgbaton._process_key_events(v_events.queue_ids, v_events.keys));
        v_blocked_ids := array(
            select r.id from unnest(v_page) as r
            where pgbaton._event_kind(r) = 'key' and ((r.queue_id, r.singleton_key) in (
                select k.queue_id, k.singleton_key from unnest(v_blocked) as k
            )) is true  -- is true forces a hashed subplan; a join could be quadratic
        );
        delete from pgbaton.baton_release as r where r.id = any (array(
            select u.id from unnest(v_page) as u except select unnest(v_blocked_ids || v_events.deferred_ids)
        ));
        if v_events.unblocked_queue_ids is not null then
            insert into pgbaton.baton_release (queue_id)
            select pgbaton._unblock_failed_keys(v_events.unblocked_queue_ids);
        end if;
        if v_events.parent_ids is not null then
            insert into pgbaton.baton_release (queue_id, singleton_key, parent_id)
            select p.queue_id, p.singleton_key, p.parent_id
            from pgbaton._settle_parents(v_events.child_queue_ids, v_events.parent_ids, v_events.labels) as p;
        end if;
        -- A few blocked events stay where they are, since most producers commit within moments.
        v_has_moved := cardinality(v_blocked_ids) > 8 and pgbaton._defer_events(v_blocked_ids) > 0;
        if v_events.deferred_ids is not null and v_round = 1 then
            perform pgbaton._resume_events(v_events.deferred_ids);
            v_has_moved := true;
        end if;
        exit when not v_has_moved;
    end loop;
end;
$$;
