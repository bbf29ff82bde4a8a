-- Records and counts the jobs that one statement added to a part of a run. A null in job_ids counts as a duplicate.
create or replace function pgbaton._record_run_jobs(
    queue_id integer, run_id text, part integer, day date, job_ids bigint[]
)
returns void
language plpgsql volatile
as $$
declare
    v_new constant bigint[] := array_remove(job_ids, null);
    v_jobs constant integer := cardinality(v_new);
    v_counts constant jsonb := coalesce(nullif(current_setting('pgbaton.counts', true), ''), '{}')::jsonb;
    v_name constant text := concat_ws(' ', queue_id, part, run_id);
    v_ranges record;
begin
    -- The counts stay in a transaction-local setting until note_enqueue_counts stores them: updating the ledger would
    -- leave a dead row for each statement.
    perform set_config('pgbaton.counts', jsonb_set(v_counts, array[v_name], jsonb_build_array(
        coalesce((v_counts -> v_name ->> 0)::bigint, 0) + v_jobs,
        coalesce((v_counts -> v_name ->> 1)::bigint, 0) + cardinality(job_ids) - v_jobs
    ))::text, true);
    v_ranges := pgbaton._id_ranges(v_new);
    perform pgbaton._record_run_range(queue_id, run_id, part, day, v_jobs, v_ranges.los, v_ranges.his);
end;
$$;
