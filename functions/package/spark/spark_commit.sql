-- Turns the rows that these attempts staged into jobs, atomically and exactly once: nothing is added to a queue that
-- the run was already enqueued into. Returns the number of jobs added, of rows with a duplicate dedup_id, and of jobs
-- that the run had enqueued earlier.
-- attempts: one for each partition, in any order.
-- expected: the total number of rows that they staged.
-- origin: names the source of the rows. Runs are tracked for each queue, and reusing a run_id with different keys and
-- payloads is an error. With origin, a different origin is an error, and the rows may differ unless compare_rows is
-- true.
-- queue: the queue of the run, used when nothing is staged.
-- write_id: requires each key to be in one part. If attempts and expected are null, the chunks that this write sent to
-- the view spark_inbox are committed, each once. Anything else that the write staged is dropped.
-- slice_rows: adds no job and locks no key, but records the run and cuts its rows into slices of whole keys of about
-- this size, for spark_commit_slice. inserted is then the number of rows of a new run, and 0 for one that was begun
-- before. A run whose slices were interrupted is completed by any later write of it, with or without slice_rows.
--
-- Jobs of one key are ordered by order_nos, then part and chunk_no.
-- Raises PB002 (a job that a row waits for no longer exists), PB003 (staged rows are missing or inconsistent), PB013
-- (the run was started with different data or in partitions), 22004, 22023 and what enqueue_batch raises.
create or replace function pgbaton.spark_commit(
    run_id text, attempts uuid[], expected bigint, origin text default null, queue text default null,
    compare_rows boolean default false, write_id uuid default null, slice_rows integer default null
)
returns table (inserted bigint, deduped bigint, already bigint)
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('enqueue');
    v_rows bigint;
    v_run_fingerprint text;
    v_format_1_jobs bigint;
    v_name text;
    v_fingerprint text;
    v_queue_ids integer[];  -- the queues of this commit; null if unknown
    v_ledger pgbaton.enqueue_ledger;
    v_is_replay boolean := false;
    v_is_resumed boolean := false;
    v_rest record;
    v_queue pgbaton.queue;
    v_names text[];  -- the queues that still need the rows
    v_are_new boolean[];  -- for each of v_names, whether it has no duplicate rows
    v_chunk pgbaton.spark_chunk;
    v_added bigint;  -- jobs added to the current queue
    v_staged bigint;  -- rows staged for it
begin
    -- Spark may run any task, or the whole write, twice, and the driver may not learn that a commit has succeeded.
    -- So tasks only stage rows. This call takes the chunks of one attempt for each partition, and inserts a ledger row
    -- for the run and queue in the transaction of the jobs. A repeat finds that row, and drops its chunks instead.
    perform pgbaton._check_run_id(run_id), pgbaton._check_flat('attempts', array_ndims(attempts));
    if slice_rows < 1 or (slice_rows is not null and num_nulls(queue, write_id) > 0) then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'slice_rows is below 1, or queue or write_id is null',
            hint = 'To commit in slices, pass their size, the queue and the write_id.';
    elsif slice_rows is not null and exists (
        select from pgbaton.spark_chunk as c
        where c.attempt = pgbaton._slice_attempt(spark_commit.write_id, 1)
            and (v_allowed is null or c.queue_id = any (v_allowed))
    ) then
        return query select 0::bigint, 0::bigint, 0::bigint;  -- a repeat of a call that succeeded
        return;
    end if;

    -- 1. Choose the attempts, and take the fingerprint of their rows.
    if write_id is not null and num_nonnulls(attempts, expected) = 0 then
        select c.attempts, c.jobs into attempts, expected from pgbaton._choose_chunks(run_id, write_id, v_allowed) as c;
    elsif num_nulls(attempts, expected) > 0 or array_position(attempts, null) is not null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'attempts, one of its entries, or expected is null',
            hint = 'Pass the attempts to commit, one for each partition, and how many rows they staged.';
    elsif exists (
        select from pgbaton.spark_chunk as c where c.attempt = any (attempts) and c.queue_id <> all (v_allowed)
    ) then
        raise exception using
            errcode = 'PB009',
            message = format('role %s may not enqueue all rows that these attempts staged', pgbaton._actor()),
            hint = 'Pass only attempts whose rows are for queues that you may enqueue into.';
    end if;
    if write_id is not null then
        perform pgbaton._check_key_parts(run_id, attempts);
    end if;
    select
        array_agg(distinct c.queue_id), coalesce(sum(c.jobs), 0),
        concat_ws(' ', string_agg(distinct c.queue, ' ' order by c.queue), coalesce(sum(c.jobs), 0), sum(c.digest))
    into v_queue_ids, v_rows, v_run_fingerprint
    from pgbaton.spark_chunk as c where c.attempt = any (attempts);
    if queue is not null then
        v_queue := pgbaton._require_queue(queue);
        perform pgbaton._require_action(v_queue, 'enqueue');
        v_queue_ids := v_queue_ids || v_queue.id;
    end if;
    v_run_fingerprint := case when v_rows = expected then v_run_fingerprint end;

    -- 2. Enter the run in the ledger of each queue. If it is there already, this is a replay, or resumes slices.
    -- Runs that version 0.1 committed have one fingerprint for all their queues.
    perform pgbaton._begin_run(run_id, 0, case when exists (
        select from pgbaton.enqueue_ledger as l
        where l.run_id = spark_commit.run_id and l.fingerprint is null
            and (v_queue_ids is null or l.queue_id = any (v_queue_ids || 0))
    ) then coalesce(origin, v_run_fingerprint) end);
    select l.jobs into v_format_1_jobs from pgbaton.enqueue_ledger as l
    where l.run_id = spark_commit.run_id and l.queue_id = 0 and l.part = 0;
    inserted := 0;
    already := 0;
    v_rows := 0;
    for v_name, v_fingerprint in
        select d.queue, d.fingerprint from (
            select
                c.queue,
                case when v_run_fingerprint is not null then sum(c.jobs) || ' ' || sum(c.digest) end as fingerprint
            from pgbaton.spark_chunk as c where c.attempt = any (attempts)
            group by c.queue
        ) as d
        left join pgbaton.queue as q on q.name = d.queue
        order by q.id
    loop
        if slice_rows is not null and v_name <> queue then
            raise exception using
                errcode = 'invalid_parameter_value',
                message = format(
                    'run %s has staged rows for another queue than %s', pgbaton._quoted(run_id), pgbaton._quoted(queue)
                ),
                hint = 'A write that commits in slices has one queue.';
        end if;
        v_queue := pgbaton._lock_queue_shared(v_name);
        -- Waits for another commit of the run.
        insert into pgbaton.enqueue_ledger (
            run_id, queue_id, part, xid, noted_at, jobs, duplicates, queue_ids, fingerprint, origin, next_key
        )
        select
            run_id, v_queue.id, 0, pg_current_xact_id(), pgbaton._now(), 0, 0, coalesce(v_allowed, '{}'),
            v_fingerprint, origin, case when slice_rows is not null then ''::bytea end
        where v_format_1_jobs is null
        on conflict on constraint enqueue_ledger_pkey do nothing;
        if not found then
            select l.* into v_ledger from pgbaton.enqueue_ledger as l
            where l.run_id = spark_commit.run_id and l.queue_id = v_queue.id and l.part = 0;
            perform pgbaton._check_replay(v_ledger, v_fingerprint, origin, compare_rows);
            if v_ledger.next_key is not null and slice_rows is null then
                -- Another write may be committing slices of the run.
                select l.* into v_ledger from pgbaton.enqueue_ledger as l
                where l.run_id = spark_commit.run_id and l.queue_id = v_queue.id and l.part = 0
                for update;
            end if;
            already := coalesce(v_format_1_jobs, already + v_ledger.jobs);
            if v_ledger.next_key is null then
                v_is_replay := true;
                for v_chunk in
                    delete from pgbaton.spark_chunk as c where c.attempt = any (attempts) and c.queue = v_name
                    returning c.*
                loop
                    perform pgbaton._delete_stored_jobs(v_chunk.los, v_chunk.his);
                    v_rows := v_rows + v_chunk.jobs;
                end loop;
                continue;
            end if;
            v_is_resumed := true;
            if slice_rows is null then
                v_rest := pgbaton._drop_enqueued_keys(v_queue, attempts, v_ledger.next_key);
                attempts := attempts || v_rest.attempt;
                v_rows := v_rows + v_rest.dropped;
            end if;
        end if;
        v_names := v_names || v_name;
        if slice_rows is null then
            v_are_new := v_are_new || pgbaton._lock_for_chunks(v_queue, attempts);
        end if;
    end loop;

    -- 3. Return if no queue needs rows.
    if v_names is null and not v_is_replay then
        -- Nothing is staged: the run is empty, or this call repeats a commit that succeeded.
        for v_ledger in
            select l.* from pgbaton.enqueue_ledger as l
            where l.run_id = spark_commit.run_id and l.part = 0 and l.queue_ids = coalesce(v_allowed, '{}')
                and (v_queue_ids is null or l.queue_id = any (v_queue_ids || 0))
                and (l.next_key is null or expected = 0)
        loop
            perform pgbaton._check_replay(v_ledger, case when expected = 0 then '0 0' end, origin, compare_rows);
            v_is_replay := true;
            already := already + v_ledger.jobs;
        end loop;
    end if;
    deduped := 0;
    if v_names is null and v_is_replay then
        perform pgbaton.spark_abort(run_id, queue, write_id) where write_id is not null and expected <> 0;
        return next;
        return;
    end if;

    -- 4. Turn the chunks into jobs, or into slices.
    -- Lock the chunks before reading them, because deleting a chunk also deletes its stored rows. The order is that of
    -- spark_abort. These locks come last, so that an abort can still go ahead while the commit waits for others.
    perform from pgbaton.spark_chunk as c where c.attempt = any (attempts)
    order by c.attempt, c.chunk_no
    for update;
    for i in 1 .. coalesce(cardinality(v_names), 0) loop
        v_queue := pgbaton._require_queue(v_names[i]);
        if slice_rows is not null then
            v_rows := pgbaton._regroup_chunks(
                v_queue, attempts, pgbaton._slice_bounds(v_queue, attempts, slice_rows), write_id, write_id
            );
            inserted := case when v_is_resumed then 0 else v_rows end;
            -- Only empty chunks were staged: no slice will come to complete the run.
            update pgbaton.enqueue_ledger as l set next_key = null
            where l.run_id = spark_commit.run_id and l.queue_id = v_queue.id and l.part = 0 and v_rows = 0;
            continue;
        end if;
        v_added := 0;
        v_staged := 0;
        perform pgbaton._unstore(v_queue, attempts);
        for v_chunk in select * from pgbaton._chunks_in_order(v_queue, attempts) loop
            v_added := v_added + pgbaton._enqueue_chunk(v_queue, v_chunk, v_are_new[i], run_id);
            v_staged := v_staged + v_chunk.jobs;
        end loop;
        update pgbaton.enqueue_ledger as l
        set noted_at = pgbaton._now(), jobs = l.jobs + v_added, duplicates = l.duplicates + v_staged - v_added,
            next_key = null
        where l.run_id = spark_commit.run_id and l.queue_id = v_queue.id and l.part = 0;
        inserted := inserted + v_added;
        deduped := deduped + v_staged - v_added;
        v_rows := v_rows + v_staged;
    end loop;

    -- 5. Check that no row is missing, and drop what was staged.
    -- Checked only now: the chunks may have been deleted while this call waited for a lock.
    if v_rows is distinct from expected then
        raise exception using
            errcode = 'PB003',
            message = case
                when expected is null then format('the staged rows of run %s are gone', pgbaton._quoted(run_id))
                else format('run %s has %s staged rows instead of %s', pgbaton._quoted(run_id), v_rows, expected)
            end,
            hint = 'The server was restarted, or the run was aborted. Run it again.';
    end if;
    delete from pgbaton.spark_chunk as c where c.attempt = any (attempts);
    -- An empty write has no ledger entry: it keeps its opening chunk, so that its commit can be repeated.
    perform pgbaton.spark_abort(run_id, queue, write_id)
    where write_id is not null and expected <> 0 and slice_rows is null;
    return next;
end;
$$;
