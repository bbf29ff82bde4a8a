-- Takes in advance the locks that retry_job or, with to_enqueue, requeue_dead_job would take job by job: deduplication
-- ids (only for a requeue), spans, then keys, each sorted. Returns the jobs that are still failed, in the given order.
create or replace function pgbaton._lock_failed_jobs(job_ids bigint[], to_enqueue boolean)
returns bigint[]
language plpgsql volatile
as $$
declare
    v_los bigint[];
begin
    if to_enqueue then
        perform from pgbaton.dedup as d
        where d.job_id = any (job_ids)
            and d.queue_id = any (array(select s.queue_id from only pgbaton.span as s where s.lo = any (job_ids)))
        order by d.queue_id, d.dedup_id
        for update;
    end if;
    v_los := array(
        select s.lo from only pgbaton.span as s
        where s.lo = any (job_ids) and s.state = 'failed'
        order by s.lo
        for update
    );
    perform pgbaton._lock_keys(k.queue_id, k.keys)
    from (
        select s.queue_id, array_agg(s.singleton_key) as keys
        from only pgbaton.span as s
        where s.lo = any (v_los) and s.state = 'failed' and (
            s.policy in ('stately', 'exclusive') or (s.key_position is not null and (s.held_key is null or to_enqueue))
        )
        group by 1
        order by 1
        offset 0
    ) as k;
    return array(
        select i.id from unnest(job_ids) with ordinality as i (id, ordinal)
        where v_los[width_bucket(i.id, v_los)] = i.id
        order by i.ordinal
    );
end;
$$;
