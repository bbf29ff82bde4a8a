-- The ids of events from from_id on that are not in this page: an equal share of max_rows for each key, and for each
-- tenant whose children wait, that has no event in it. After max_rows keys and tenants it stops, and the session's next
-- call goes on from there.
create or replace function pgbaton._events_of_others(page pgbaton.baton_release[], from_id bigint, max_rows integer)
returns setof bigint
language plpgsql volatile
rows 10
as $$
declare
    -- The queue and key of the last step. A session can set this to any value.
    v_place constant text[] := regexp_match(current_setting('pgbaton.event_place', true), '^([0-9]{1,9}) (.*)$');
    v_queue_id integer := v_place[1]::integer;
    v_key text := v_place[2];
    v_queue_ids integer[];
    v_keys text[];
begin
    for v_step in 1 .. max_rows loop
        select r.queue_id, r.singleton_key into v_queue_id, v_key from pgbaton.baton_release as r
        where (r.queue_id, r.singleton_key) > (coalesce(v_queue_id, 0), coalesce(v_key, ''))
            and r.singleton_key is not null and r.id + 0 >= from_id
        order by r.queue_id, r.singleton_key
        limit 1;
        exit when not found;
        v_queue_ids := v_queue_ids || v_queue_id;
        v_keys := v_keys || v_key;
    end loop;
    perform set_config('pgbaton.event_place', concat(v_queue_id, ' ', v_key), false);
    return query
    with others as materialized (
        select k.queue_id, k.singleton_key from unnest(v_queue_ids, v_keys) as k (queue_id, singleton_key)
        except
        select p.queue_id, p.singleton_key from unnest(page) as p
    )
    select n.id from others as o
    cross join lateral (
        select r.id from pgbaton.baton_release as r
        where r.queue_id = o.queue_id and r.singleton_key = o.singleton_key and r.id + 0 >= from_id
        order by r.id + 0
        limit (select max_rows / count(*) from others)
    ) as n;
end;
$$;
