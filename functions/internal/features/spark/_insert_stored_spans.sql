-- Turns the stored rows of a chunk, which are already in pgbaton.job, into jobs by inserting their spans.
create or replace function pgbaton._insert_stored_spans(queue pgbaton.queue, chunk pgbaton.spark_chunk)
returns void
language plpgsql volatile
as $$
declare
    v_lane_id constant integer := pgbaton._lane_id(
        queue, coalesce(chunk.priorities[1], 100), coalesce(chunk.job_types[1], ''),
        coalesce(chunk.tags[1], '{}')::text[]
    );
begin
    -- Staging used another lane if tasks created it concurrently, or if set_tenant_mode was called since.
    if v_lane_id <> (select j.lane_id from pgbaton.job as j where j.id = chunk.los[1]) then
        update pgbaton.job as j set lane_id = v_lane_id
        where j.id = any (array(select generate_series(r.lo, r.hi) from unnest(chunk.los, chunk.his) as r (lo, hi)));
    end if;
    if queue.policy = 'standard' then
        perform pgbaton._insert_plain_spans(queue, v_lane_id, null, chunk.los, chunk.his, chunk.day);
    else
        perform pgbaton._insert_keyed_spans(
            queue, v_lane_id, null, chunk.los, chunk.his, chunk.day, chunk.singleton_keys, null, chunk.run_ats,
            has_baton_locks => false
        );
    end if;
end;
$$;
