-- The ids of events from from_id on that are not in this full page: an equal share of max_rows for each queue, except
-- the one that has most of the page.
-- Only the events of parents show their tenant. If the page has some, as many again go to the tenants and keys that
-- have no event in it. After max_rows of those it stops, and the session's next call goes on from there.
create or replace function pgbaton._events_of_others(page pgbaton.baton_release[], from_id bigint, max_rows integer)
returns setof bigint
language plpgsql volatile
rows 10
as $$
declare
    -- The queue and key of the last step. A session can set this to any value.
    v_place constant text[] := regexp_match(current_setting('pgbaton.event_place', true), '^([0-9]{1,9}) (.*)$');
    v_has_parents constant boolean := exists (select from unnest(page) as p where p.parent_id is not null);
    v_queue_id integer := v_place[1]::integer;
    v_key text := v_place[2];
    v_queue_ids integer[];
    v_keys text[];
begin
    for v_step in 1 .. case when v_has_parents then max_rows else 0 end loop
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
    ), queues as materialized (
        select q.id from pgbaton.queue as q
        where q.id <> (select mode() within group (order by p.queue_id) from unnest(page) as p)
            and exists (select from pgbaton.baton_release as r where r.queue_id = q.id and r.id + 0 >= from_id offset 0)
        limit max_rows
    )
    select n.id from others as o
    cross join lateral (
        select r.id from pgbaton.baton_release as r
        where r.queue_id = o.queue_id and r.singleton_key = o.singleton_key and r.id + 0 >= from_id
        order by r.id + 0
        limit (select max_rows / count(*) from others)
    ) as n
    union
    select n.id from queues as q
    cross join lateral (
        select r.id from pgbaton.baton_release as r
        where r.queue_id = q.id and r.id + 0 >= from_id
        order by r.singleton_key, r.id + 0
        limit (select max_rows / count(*) from queues)
    ) as n
    except
    select p.id from unnest(page) as p
    order by 1;
end;
$$;
