-- Turns dedup ids that these jobs have freed into reservations, and returns them. It leaves out an id that a concurrent
-- producer has taken first, or raises 40001 for it above READ COMMITTED.
create or replace function pgbaton._reclaim_dedup_ids(queue_id integer, dedup_ids text[], job_ids bigint[])
returns text[]
language plpgsql volatile
as $$
declare
    v_ids text[];
    v_job_ids bigint[];
    v_reclaimed text[];
begin
    if dedup_ids is null then
        return '{}';
    end if;
    select array_agg(n.dedup_id order by n.dedup_id), array_agg(n.job_id order by n.dedup_id) into v_ids, v_job_ids
    from unnest(dedup_ids, job_ids) as n (dedup_id, job_id);
    -- An insert, because maintenance may have deleted an id meanwhile. It locks them in sorted order.
    with reclaimed as (
        insert into pgbaton.dedup as d (queue_id, dedup_id, job_id, created_at)
        select _reclaim_dedup_ids.queue_id, u.dedup_id, 0, pgbaton._now() from unnest(v_ids) as u (dedup_id)
        on conflict on constraint dedup_pkey do update
        set job_id = 0, created_at = excluded.created_at
        where d.job_id = v_job_ids[width_bucket(d.dedup_id, v_ids)]  -- binary search in the sorted ids
        returning d.dedup_id
    )
    select coalesce(array_agg(r.dedup_id), '{}') into v_reclaimed from reclaimed as r;
    return v_reclaimed;
end;
$$;
