-- Records which earlier jobs the duplicate rows of a statement or chunk stand for. The arrays have an entry for each
-- row, and job_ids is null for the duplicates. A single run id or part applies to all rows.
create or replace function pgbaton._record_run_duplicates(
    queue_id integer, run_ids text[], parts integer[], dedup_ids text[], job_ids bigint[]
)
returns void
language plpgsql volatile
as $$
begin
    if dedup_ids is null or array_position(job_ids, null) is null then
        return;
    end if;
    insert into pgbaton.enqueue_duplicate (run_id, part, job_id, queue_id, dedup_id)
    select distinct r.run_id, r.part, d.job_id, _record_run_duplicates.queue_id, r.dedup_id
    from (
        select
            case when cardinality(run_ids) = 1 then run_ids[1] else u.run_id end as run_id,
            case when cardinality(parts) = 1 then parts[1] else u.part end as part, u.dedup_id
        from unnest(run_ids, parts, dedup_ids, job_ids) as u (run_id, part, dedup_id, job_id)
        where u.job_id is null
    ) as r
    cross join lateral (
        select o.job_id from pgbaton.dedup as o
        where o.queue_id = _record_run_duplicates.queue_id and o.dedup_id = r.dedup_id
        offset 0
    ) as d
    where r.run_id is not null
    on conflict on constraint enqueue_duplicate_pkey do nothing;
end;
$$;
