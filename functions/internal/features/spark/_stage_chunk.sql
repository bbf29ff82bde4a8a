-- Stores a chunk that _check_chunk accepted, with its payloads in pgbaton.job where possible. Raises PB010.
create or replace function pgbaton._stage_chunk(queue pgbaton.queue, chunk pgbaton.spark_chunk)
returns void
language plpgsql volatile
as $$
declare
    v_job_ids bigint[];
    v_spans record;  -- as parallel arrays
    v_ranges record;
begin
    chunk.staged_at := pgbaton._now();
    chunk.day := pgbaton._day(chunk.staged_at);
    chunk.queue := queue.name;
    chunk.queue_id := queue.id;
    chunk.jobs := cardinality(chunk.payloads);
    select coalesce(sum(jsonb_hash_extended(
        u.payload, coalesce(hashtextextended(u.singleton_key, 0), hashtextextended('', 0))
    )), 0)
    into chunk.digest
    from (select unnest(chunk.payloads) as payload, unnest(chunk.singleton_keys) as singleton_key) as u;
    if chunk.jobs > 0
        and num_nonnulls(chunk.dedup_ids, chunk.order_nos, chunk.waits, chunk.expires_ats, chunk.expires_ins) = 0
        and coalesce(chunk.priorities = array_fill(chunk.priorities[1], array[chunk.jobs]), true)
        and coalesce(chunk.job_types = array_fill(chunk.job_types[1], array[chunk.jobs]), true)
        and coalesce(chunk.tags = array_fill(chunk.tags[1], array[chunk.jobs]), true)
    then
        v_job_ids := pgbaton._store_staged(
            queue, chunk.staged_at, chunk.payloads, chunk.singleton_keys, chunk.run_ats,
            coalesce(chunk.priorities[1], 100), coalesce(chunk.job_types[1], ''), coalesce(chunk.tags[1], '{}')
        );
    end if;
    if v_job_ids is not null then
        v_spans := pgbaton._group_into_spans(v_job_ids, chunk.singleton_keys, null, chunk.run_ats);
        v_ranges := pgbaton._id_ranges(v_job_ids);
        chunk.payloads := null;
        chunk.los := v_spans.los;
        chunk.his := v_spans.his;
        chunk.singleton_keys := v_spans.span_keys;
        chunk.run_ats := v_spans.span_run_ats;
        chunk.range_los := v_ranges.los;
        chunk.range_his := v_ranges.his;
        chunk.priorities := chunk.priorities[1:1];
        chunk.job_types := chunk.job_types[1:1];
        chunk.tags := chunk.tags[1:1];
    end if;
    insert into pgbaton.spark_chunk values (chunk.*);
end;
$$;
