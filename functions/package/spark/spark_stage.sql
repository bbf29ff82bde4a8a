-- Stages rows of a run, which spark_commit turns into jobs. The transaction may be committed at any time. Rows with the
-- same priority, job type and tags are written to job storage right away, invisibly, to keep the commit short.
-- attempt: a new id for each attempt at a partition, so that attempts never mix.
-- part: the number of the partition.
-- chunk_no: increases with each call of the attempt.
-- write_id: a new id for each execution of the run, for spark_commit and spark_abort.
--
-- The arrays have an entry for each row, or are null for the defaults of enqueue_job; an entry of tags or afters is an
-- array literal. Entries may be null in singleton_keys (except for a FIFO queue), run_ats, dedup_ids, order_nos, afters
-- and on_faileds. order_nos orders the rows of the whole run.
-- afters: the jobs that a row waits for. They must exist now and at the commit, so they cannot belong to the same run.
-- expires_ats, expires_ins: the deadlines, with null for none. A duration counts from the commit, or a later run_at.
-- Raises PB001, PB002 (unknown job in afters), PB003, PB005, PB009, PB010, PB011, 2202E, 22004, 22023 or 22P02
-- (tags, afters).
create or replace function pgbaton.spark_stage(
    run_id text,
    attempt uuid,
    part integer,
    chunk_no integer,
    queue text,
    payloads jsonb[],
    singleton_keys text[] default null,
    priorities integer[] default null,
    job_types text[] default null,
    tags text[] default null,
    run_ats timestamptz[] default null,
    dedup_ids text[] default null,
    order_nos bigint[] default null,
    afters text[] default null,
    on_faileds text[] default null,
    write_id uuid default null,
    expires_ats timestamptz[] default null,
    expires_ins interval[] default null
)
returns void
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
    v_chunk pgbaton.spark_chunk;
begin
    perform pgbaton._require_action(v_queue, 'enqueue');
    perform pgbaton._check_run_id(run_id);
    if num_nulls(attempt, part, chunk_no) > 0 then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'attempt, part or chunk_no is null',
            hint = 'Pass an id for the attempt, the partition number and the chunk number.';
    end if;
    v_chunk.run_id := run_id;
    v_chunk.write_id := write_id;
    v_chunk.attempt := attempt;
    v_chunk.part := part;
    v_chunk.chunk_no := chunk_no;
    v_chunk.payloads := payloads;
    v_chunk.singleton_keys := singleton_keys;
    v_chunk.priorities := priorities;
    v_chunk.job_types := job_types;
    v_chunk.tags := tags;
    v_chunk.run_ats := run_ats;
    v_chunk.dedup_ids := dedup_ids;
    v_chunk.order_nos := order_nos;
    v_chunk.expires_ats := expires_ats;
    v_chunk.expires_ins := expires_ins;
    v_chunk.waits := pgbaton._check_chunk(v_queue, v_chunk, afters, on_faileds);
    perform pgbaton._stage_chunk(v_queue, v_chunk);
end;
$$;
