-- Those of these queues that no worker serves: none subscribes to it, waits for its jobs, or holds one and is not
-- silent.
create or replace function pgbaton._unattended_queues(queue_ids integer[], at timestamptz)
returns setof integer
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._sleeper_floor();
    v_ids constant integer[] := queue_ids;
begin
    if v_ids = '{}' then
        return;
    end if;
    return query
    with entries as materialized (
        select distinct p.queue_ids, e.queue from pgbaton._worker_pools(at) as p
        cross join lateral jsonb_to_recordset(p.subscriptions) as e (queue text)
    )
    select unnest(v_ids)
    except
    select q.id from entries as e
    cross join lateral (select n.id from pgbaton.queue as n where n.name = e.queue offset 0) as q
    where e.queue_ids = '{}' or q.id = any (e.queue_ids)
    except
    select unnest(coalesce(nullif(e.queue_ids, '{}'), v_ids)) from entries as e where e.queue is null
    except
    select unnest(coalesce(s.queue_ids, v_ids)) from (
        select distinct n.queue_ids from pgbaton.sleeper as n
        where n.id >= v_floor and n.asleep_until > at - interval '1 minute'
    ) as s
    except
    select h.queue_id from pgbaton._lease_holders(at) as h where h.has_live;
end;
$$;
