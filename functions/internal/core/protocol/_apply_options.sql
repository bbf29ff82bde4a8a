-- Applies the options except and max_wait of subscriptions to the filter from _parse_subscriptions. Returns its
-- types_by_queue without the job types that must not be claimed now, and how soon to look again (null: no need), since
-- types that are left out send no notification.
-- is_claim: also leaves out lists that have no job yet, because the claim's maintenance may make one claimable. An idle
-- worker keeps them, so that their first job wakes it.
create or replace function pgbaton._apply_options(
    subscriptions jsonb, filter pgbaton.worker_filter, is_claim boolean, out types_by_queue jsonb, out wait interval
)
language plpgsql volatile
as $$
declare
    v_shared jsonb := jsonb '[]';  -- the entries without a queue
    v_queue pgbaton.queue;
    v_group record;
    v_entry record;
    v_lane_ids jsonb;  -- by job type
    v_lanes pgbaton.lane[];
    v_all_types text[];
    v_types text[];
    v_type text;
    v_open_types text[];
    v_takes_new_types boolean;
    v_wait interval;
    v_lists integer;
    v_members text[];  -- of a JSON object; adding each to types_by_queue would copy it for each queue
begin
    types_by_queue := filter.types_by_queue;
    if filter.queue_names is null then
        v_shared := jsonb_path_query_array(subscriptions, '$[*] ? (!exists (@.queue ? (@ != null)))');
    end if;
    for v_group in
        select q.queue, g.entries
        from (
            select e.value ->> 'queue' as name, jsonb_agg(e.value) as entries
            from (select jsonb_array_elements(subscriptions) as value) as e
            group by 1
            having bool_or(e.value ?| '{except,max_wait}')
        ) as g
        cross join lateral (
            select n as queue from pgbaton.queue as n where n.name = g.name and not n.is_paused offset 0
        ) as q
        where filter.queue_names is null or g.name = any (filter.queue_names)
    loop
        v_queue := v_group.queue;
        v_all_types := array(
            select distinct l.job_type from pgbaton.lane as l where l.queue_id = v_queue.id and l.tenant = ''
        );
        v_lane_ids := null;
        if pgbaton._is_long_filter(v_all_types, null) then  -- so that not every list reads all lanes
            select coalesce(jsonb_object_agg(t.job_type, t.ids), '{}') into v_lane_ids
            from (
                select l.job_type, jsonb_agg(l.id) as ids
                from unnest(pgbaton._filter_lanes(array[v_queue.id], null, null, filter.tags)) as l
                group by l.job_type
            ) as t;
        end if;
        v_open_types := '{}';
        v_takes_new_types := false;
        for v_entry in
            select e.* from jsonb_to_recordset(v_group.entries || v_shared) as e (
                job_type text, "except" text[], min_jobs integer, jobs_per_key integer, max_wait interval
            )
        loop
            v_types := case
                when v_entry.job_type is not null then array[v_entry.job_type]
                else array(select unnest(v_all_types) except select unnest(v_entry.except) order by 1)
            end;
            if v_entry.max_wait is not null then
                v_lanes := null;
                if v_lane_ids is not null then
                    v_lanes := array(select l from pgbaton.lane as l where l.id = any (array(
                        select jsonb_array_elements(v_lane_ids -> unnest(v_types))::integer
                    )));
                end if;
                v_wait := pgbaton._list_wait(
                    v_queue, v_types, filter.tags, v_entry.min_jobs, coalesce(v_entry.jobs_per_key, 1),
                    v_entry.max_wait, v_lanes
                );
                -- Workers that wake together must not divide one list. Count again under the lock; without it,
                -- another claim is taking a list, so there must be a second one.
                if is_claim and v_wait = '0' then
                    v_lists := case when pg_try_advisory_xact_lock(
                        pgbaton._advisory_class('list claim'), hashtext(row(v_queue.id, v_types, filter.tags)::text)
                    ) then 1 else 2 end;
                    v_wait := pgbaton._list_wait(
                        v_queue, v_types, filter.tags, v_lists * v_entry.min_jobs, coalesce(v_entry.jobs_per_key, 1),
                        v_entry.max_wait, v_lanes
                    );
                end if;
                if v_wait > '0' then
                    -- A list that fills up starts within a twentieth of the wait that its user accepts.
                    wait := least(wait, v_wait, greatest(v_entry.max_wait / 20, '0.02 seconds'), '1 second');
                end if;
                continue when coalesce(v_wait > '0', is_claim);
            end if;
            foreach v_type in array v_types loop
                v_open_types := array_append(v_open_types, v_type);  -- unlike ||, it does not copy the array
            end loop;
            v_takes_new_types := v_takes_new_types or v_entry.job_type is null;
        end loop;
        if v_takes_new_types and not is_claim then
            continue when not exists (select unnest(v_all_types) except select unnest(v_open_types));
            wait := least(wait, '1 second');
        end if;
        v_members := array_append(v_members, format('"%s": %s', v_queue.id, to_json(v_open_types)));
    end loop;
    if v_members is not null then
        types_by_queue := coalesce(types_by_queue, '{}') || ('{' || array_to_string(v_members, ',') || '}')::jsonb;
    end if;
end;
$$;
