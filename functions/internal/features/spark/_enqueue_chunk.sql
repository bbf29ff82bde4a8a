-- Enqueues the rows of one chunk, records them in the run, and returns the number of jobs, which excludes duplicates.
-- The caller has called _lock_for_chunks; are_new is its result. Raises what _check_keys and _enqueue_rows raise.
create or replace function pgbaton._enqueue_chunk(
    queue pgbaton.queue, chunk pgbaton.spark_chunk, are_new boolean, run_id text
)
returns integer
language plpgsql volatile
as $$
declare
    v_lane_id integer;
    v_lane_ids integer[];
    v_is_new boolean[];
    v_day constant date := pgbaton._day(pgbaton._now());
    v_job_ids bigint[];
    v_ranges record;
    v_dedup_ids constant text[] := case
        when exists (select from unnest(chunk.dedup_ids) as d (dedup_id) where d.dedup_id is not null)
            then chunk.dedup_ids
    end;
begin
    -- Payloads and keys were checked at staging, but the queue's policy may have changed since.
    perform pgbaton._check_keys(queue, chunk.singleton_keys, chunk.jobs);
    if chunk.los is not null then  -- stored rows need only their spans
        perform pgbaton._insert_stored_spans(queue, chunk);
        perform pgbaton._record_run_range(queue.id, run_id, 0, chunk.day, chunk.jobs, chunk.range_los, chunk.range_his);
        return chunk.jobs;
    end if;
    if num_nonnulls(chunk.priorities, chunk.job_types, chunk.tags) = 0 then
        v_lane_id := pgbaton._lane_id(queue, 100, '', '{}');
    else
        with rows as materialized (
            select u.* from unnest(
                coalesce(chunk.priorities, array_fill(100, array[cardinality(chunk.payloads)])),
                coalesce(chunk.job_types, array_fill(''::text, array[cardinality(chunk.payloads)])),
                coalesce(chunk.tags, array_fill('{}'::text, array[cardinality(chunk.payloads)]))
            ) with ordinality as u (priority, job_type, tags, ordinal)
        ), lanes as materialized (
            select d.*, pgbaton._lane_id(queue, d.priority, d.job_type, d.tags::text[]) as lane_id
            from (select distinct r.priority, r.job_type, r.tags from rows as r offset 0) as d
        )
        select array_agg(l.lane_id order by r.ordinal) into v_lane_ids
        from rows as r
        inner join lanes as l on (l.priority, l.job_type, l.tags) = (r.priority, r.job_type, r.tags);
    end if;
    if v_dedup_ids is not null and not are_new then
        -- The first row of each id that is still only reserved.
        select array_agg(u.dedup_id is null or (u.is_first and coalesce(d.job_id = 0, false)) order by u.ordinal)
        into v_is_new
        from (
            select w.*, row_number() over (partition by w.dedup_id order by w.ordinal) = 1 as is_first
            from unnest(v_dedup_ids) with ordinality as w (dedup_id, ordinal)
        ) as u
        -- One lookup for each id: without statistics, a join would read all ids of the queue.
        left join lateral (
            select o.job_id from pgbaton.dedup as o where o.queue_id = queue.id and o.dedup_id = u.dedup_id offset 0
        ) as d on true;
    end if;
    v_job_ids := pgbaton._enqueue_rows(
        queue, chunk.payloads, chunk.singleton_keys, v_lane_id, v_lane_ids, chunk.run_ats, v_dedup_ids, v_is_new,
        waits => chunk.waits, expires_ats => pgbaton._expiry_times(chunk.expires_ats, chunk.expires_ins, chunk.run_ats)
    );
    perform pgbaton._record_run_duplicates(queue.id, array[run_id], '{0}', v_dedup_ids, v_job_ids);
    v_job_ids := array_remove(v_job_ids, null);
    v_ranges := pgbaton._id_ranges(v_job_ids);
    perform pgbaton._record_run_range(queue.id, run_id, 0, v_day, cardinality(v_job_ids), v_ranges.los, v_ranges.his);
    return cardinality(v_job_ids);
end;
$$;
