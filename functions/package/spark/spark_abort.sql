-- Drops the staged rows of a run and returns how many; jobs that were already enqueued remain. A concurrent commit of
-- the run fails with PB003.
-- queue, write_id: only the rows of this queue or write.
-- Raises 22004 or 22023.
create or replace function pgbaton.spark_abort(run_id text, queue text default null, write_id uuid default null)
returns bigint
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_rows bigint := 0;
    v_chunk record;
begin
    perform pgbaton._check_run_id(run_id);
    -- Locks the chunks in the same order as spark_commit, to avoid a deadlock.
    for v_chunk in
        with doomed as materialized (
            select c.attempt, c.chunk_no from pgbaton.spark_chunk as c
            where c.run_id = spark_abort.run_id and c.queue in (select pgbaton.granted_queues('enqueue'))
                and (spark_abort.queue is null or c.queue = spark_abort.queue)
                and (spark_abort.write_id is null or c.write_id = spark_abort.write_id)
            order by c.attempt, c.chunk_no
            for update
        )
        delete from pgbaton.spark_chunk as c using doomed as d
        where c.attempt = d.attempt and c.chunk_no = d.chunk_no
        returning c.jobs, c.los, c.his
    loop
        perform pgbaton._delete_stored_jobs(v_chunk.los, v_chunk.his);
        v_rows := v_rows + v_chunk.jobs;
    end loop;
    return v_rows;
end;
$$;
