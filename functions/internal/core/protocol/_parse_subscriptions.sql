-- The filter of a worker with these subscriptions and normalized tags. An entry's options are checked here, and applied
-- by _apply_options. Raises 22023.
-- The session remembers its last long list, which is used while its names stand for the same queues. Any role can write
-- those settings, so a queue-restricted role never reads them; other roles could pass any filter as an argument.
create or replace function pgbaton._parse_subscriptions(
    subscriptions jsonb, tags text[], out filter pgbaton.worker_filter
)
language plpgsql stable
as $$
declare
    v_allowed integer[];
    v_text text;  -- null unless the list is worth remembering
    v_entry jsonb;
    v_names text[];
    v_types text[];
begin
    filter.tags := tags;
    if subscriptions is null then
        return;
    end if;
    v_allowed := pgbaton._allowed_queues('work');
    if v_allowed is null and subscriptions -> 2 is not null then
        v_text := subscriptions::text;
        if v_text = current_setting('pgbaton.filter_source', true) then
            filter.queue_names := current_setting('pgbaton.filter_queues')::text[];
            if array(select q.id from pgbaton.queue as q where q.name = any (filter.queue_names))::text
                = current_setting('pgbaton.filter_ids')
            then
                filter.job_types := nullif(current_setting('pgbaton.filter_types'), '')::text[];
                filter.types_by_queue := nullif(current_setting('pgbaton.filter_types_by_queue'), '')::jsonb;
                return;
            end if;
        end if;
    end if;
    for v_index in 0 .. case
        when jsonb_typeof(subscriptions) = 'array' then greatest(jsonb_array_length(subscriptions) - 1, 0) else 0
    end loop
        v_entry := subscriptions -> v_index;
        if (case when jsonb_typeof(v_entry) = 'object' then
            v_entry - '{queue,job_type}'::text[] <> '{}'
            or v_entry @? 'strict $.* ? (@ != null && @.type() != "string")'
        end) is not false then
            perform pgbaton._check_subscription(v_entry, v_index + 1);
        end if;
        v_names := array_append(v_names, v_entry ->> 'queue');
        v_types := array_append(v_types, v_entry ->> 'job_type');
    end loop;
    if v_allowed is null then
        filter.queue_names := array(select q.name from pgbaton.queue as q where q.name = any (v_names));
    else
        filter.queue_names := array(
            select q.name from pgbaton.queue as q
            where q.name = any (v_names) and v_allowed[width_bucket(q.id, v_allowed)] = q.id
        );
    end if;
    if filter.queue_names = v_names and v_types = '{null}' then  -- all jobs of one queue
        return;
    end if;
    -- The comparison of arrays is cheaper than the query only while they are short.
    if cardinality(filter.queue_names) > 16 or not filter.queue_names @> array_remove(v_names, null) then
        filter.unavailable := nullif(
            array(select unnest(array_remove(v_names, null)) except select unnest(filter.queue_names) order by 1), '{}'
        );
    end if;
    if array_position(v_names, null) is not null then
        filter.queue_names := null;
    end if;
    filter.job_types := case when array_position(v_types, null) is null then v_types end;
    -- With one queue, or no job type, the two lists describe the pairs exactly.
    if array_remove(v_names, v_names[1]) <> '{}' and array_remove(v_types, null) <> '{}' then
        if filter.queue_names is null then  -- an entry without a queue stands for one of each queue
            select v_names || array_agg(q.name), v_types || array_agg(p.job_type) into v_names, v_types
            from unnest(v_names, v_types) as p (queue, job_type)
            cross join pgbaton.queue as q
            where p.queue is null;
        end if;
        select jsonb_object_agg(q.id, t.types) into filter.types_by_queue
        from (
            select p.queue, jsonb_agg(p.job_type) as types from unnest(v_names, v_types) as p (queue, job_type)
            group by p.queue
            having count(*) = count(p.job_type)
        ) as t
        cross join lateral (select n.id from pgbaton.queue as n where n.name = t.queue offset 0) as q;
    end if;
    if v_text is not null and filter.queue_names is not null and filter.unavailable is null then
        perform
            set_config('pgbaton.filter_source', v_text, false),
            set_config('pgbaton.filter_ids', array(
                select q.id from pgbaton.queue as q where q.name = any (filter.queue_names)
            )::text, false),
            set_config('pgbaton.filter_queues', filter.queue_names::text, false),
            set_config('pgbaton.filter_types', coalesce(filter.job_types::text, ''), false),
            set_config('pgbaton.filter_types_by_queue', coalesce(filter.types_by_queue::text, ''), false);
    end if;
end;
$$;
