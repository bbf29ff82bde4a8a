-- What a run has enqueued into the caller's queues: its parts, with the number of jobs and of rows with a duplicate
-- dedup_id in each. A run from spark_commit has only part 0. Returns no row for an unknown or forgotten run.
-- Raises 22004 or 22023.
create or replace function pgbaton.spark_run(run_id text)
returns table (part integer, jobs bigint, duplicates bigint)
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('enqueue');
begin
    perform pgbaton._check_run_id(run_id);
    return query
    select l.part, sum(l.jobs)::bigint, sum(l.duplicates)::bigint from pgbaton.enqueue_ledger as l
    where l.run_id = spark_run.run_id and (v_allowed is null or l.queue_id = any (v_allowed || 0))
    group by l.part
    order by l.part;
end;
$$;
