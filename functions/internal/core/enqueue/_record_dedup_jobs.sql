-- Assigns reserved dedup ids to their jobs. Ignores pairs with a null; among the others, each dedup id must be unique.
-- The jobs have been added. Raises what _succeed_jobs raises.
create or replace function pgbaton._record_dedup_jobs(queue_id integer, dedup_ids text[], job_ids bigint[])
returns void
language plpgsql volatile
as $$
declare
    v_ids text[];
    v_job_ids bigint[];
    v_freed_ids bigint[];
    v_count bigint;
begin
    select array_agg(n.dedup_id order by n.dedup_id), array_agg(n.job_id order by n.dedup_id) into v_ids, v_job_ids
    from unnest(dedup_ids, job_ids) as n (dedup_id, job_id)
    where n.dedup_id is not null and n.job_id is not null;
    -- Not a join: without statistics it would read all ids of the queue.
    update pgbaton.dedup as d
    set job_id = v_job_ids[width_bucket(d.dedup_id, v_ids)]  -- binary search in the sorted ids
    where d.queue_id = _record_dedup_jobs.queue_id and d.dedup_id = any (v_ids) and d.freed_by is null;
    get diagnostics v_count = row_count;
    if v_count < cardinality(v_ids) then
        with recorded as (
            update pgbaton.dedup as d set job_id = v_job_ids[width_bucket(d.dedup_id, v_ids)]
            where d.queue_id = _record_dedup_jobs.queue_id and d.dedup_id = any (v_ids) and d.freed_by is not null
            returning d.freed_by, d.job_id
        )
        select array_agg(r.freed_by), array_agg(r.job_id) into v_freed_ids, v_job_ids from recorded as r;
        perform pgbaton._succeed_jobs(v_freed_ids, v_job_ids);
    end if;
end;
$$;
