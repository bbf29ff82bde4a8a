-- Turns dedup ids that these jobs have freed into reservations, and returns them. It leaves out an id that a concurrent
-- producer has taken first, or raises 40001 for it above READ COMMITTED.
create or replace function pgbaton._reclaim_dedup_ids(queue_id integer, dedup_ids text[], job_ids bigint[])
returns text[]
language plpgsql volatile
as $$
declare
    v_job_ids bigint[];
    v_reclaimed text[];
begin
    if dedup_ids is null then
        return '{}';
    end if;
    v_job_ids := array(select j.id from unnest(job_ids) as j (id) order by j.id);
    -- An insert, because maintenance may have deleted an id meanwhile.
    with reclaimed as (
        insert into pgbaton.dedup as d (queue_id, dedup_id, job_id, created_at)
        select _reclaim_dedup_ids.queue_id, u.dedup_id, 0, pgbaton._now() from unnest(dedup_ids) as u (dedup_id)
        order by u.dedup_id
        on conflict on constraint dedup_pkey do update
        set job_id = 0, freed_by = d.job_id, created_at = excluded.created_at
        where d.job_id = v_job_ids[width_bucket(d.job_id, v_job_ids)]  -- binary search
        returning d.dedup_id
    )
    select coalesce(array_agg(r.dedup_id), '{}') into v_reclaimed from reclaimed as r;
    return v_reclaimed;
end;
$$;
