-- The rows that spark_inbox has set aside, in order. Read them before spark_commit, which drops them, and pass the same
-- attempts and write_id.
-- Each is an object with partition, row, sqlstate, reason, columns (the first 40,000 bytes of each value, in hex) and
-- holds_key, which is true if the queue lets no job pass a failed one of this row's key.
-- Raises PB003 (staged rows are inconsistent), 22004 or 22023.
create or replace function pgbaton.spark_bad_rows(run_id text, attempts uuid[] default null, write_id uuid default null)
returns table (bad_row jsonb)
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('enqueue');
begin
    perform pgbaton._check_run_id(run_id), pgbaton._check_flat('attempts', array_ndims(attempts));
    attempts := coalesce(attempts, (pgbaton._choose_chunks(run_id, write_id, v_allowed)).attempts);
    return query
    select b.bad_row from pgbaton.spark_chunk as c
    cross join lateral unnest(c.bad_rows) with ordinality as b (bad_row, ordinal)
    where c.attempt = any (attempts) and c.run_id = spark_bad_rows.run_id
        and (v_allowed is null or c.queue_id = any (v_allowed))
    order by c.part, c.chunk_no, b.ordinal;
end;
$$;
