-- Turns one slice of a write into jobs, after spark_commit was called with slice_rows. Call it with slice 1, 2 and so
-- on, each in its own transaction, until done is true. It locks only the keys of the slice, and skips keys that the run
-- has enqueued already, so a call or the whole write may be repeated.
-- Returns the number of jobs added, of rows with a duplicate dedup_id, and of all jobs of the run so far. done: the run
-- was complete before this call, and what the write still had staged is dropped.
-- Raises PB001, PB002, PB003 (staged rows are gone, or an earlier slice is not committed), PB009, 22004, 22023 and what
-- enqueue_batch raises.
create or replace function pgbaton.spark_commit_slice(run_id text, queue text, write_id uuid, slice integer)
returns table (inserted bigint, deduped bigint, enqueued bigint, done boolean)
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_queue_shared(queue);
    v_attempt uuid := pgbaton._slice_attempt(write_id, slice);
    v_previous uuid;
    v_next uuid;
    v_run pgbaton.enqueue_ledger;
    v_staged_at timestamptz;
    v_has_next boolean;
    v_keys bytea[];  -- of the slice, sorted
    v_are_new boolean;
    v_chunk pgbaton.spark_chunk;
    v_rows bigint := 0;
begin
    perform pgbaton._check_run_id(run_id);
    if (write_id is not null and slice between 1 and 2147483646) is not true then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'write_id or slice is null or out of range',
            hint = 'Pass the write_id that spark_commit was given. Slices are numbered from 1.';
    end if;
    v_previous := pgbaton._slice_attempt(write_id, slice - 1);
    v_next := pgbaton._slice_attempt(write_id, slice + 1);
    -- Writes of the same run take turns, slice by slice.
    select l.* into v_run from pgbaton.enqueue_ledger as l
    where l.run_id = spark_commit_slice.run_id and l.queue_id = v_queue.id and l.part = 0
    for update;
    -- Locks the chunks in the same order as spark_abort, which therefore cannot delete a later slice before this one
    -- has committed.
    select min(s.staged_at) into v_staged_at
    from (
        select c.staged_at from pgbaton.spark_chunk as c
        where c.attempt = v_attempt and c.run_id = spark_commit_slice.run_id and c.queue = v_queue.name
        order by c.attempt, c.chunk_no
        for update
    ) as s;
    inserted := 0;
    deduped := 0;
    enqueued := coalesce(v_run.jobs, 0);
    -- An empty run has no ledger entry.
    done := v_run.next_key is null and (v_run.run_id is not null or (slice = 1 and v_staged_at is null));
    if done then
        perform pgbaton.spark_abort(run_id, queue, write_id);
        return next;
        return;
    end if;

    v_has_next := exists (select from pgbaton.spark_chunk as c where c.attempt = v_next);
    if exists (select from pgbaton.spark_chunk as c where c.attempt = v_previous) then
        raise exception using
            errcode = 'PB003',
            message = format('slice %s of run %s is not committed yet', slice - 1, pgbaton._quoted(run_id)),
            hint = 'Commit the slices in their order.';
    elsif v_staged_at is null and v_has_next then
        return next;  -- a repeat of a call that succeeded
        return;
    -- All slices have one staged_at, and maintenance drops none within a day of it.
    elsif (v_run.run_id is not null and v_staged_at >= pgbaton._now() - interval '1 day') is not true then
        raise exception using
            errcode = 'PB003',
            message = format('the staged rows of run %s are gone', pgbaton._quoted(run_id)),
            hint = 'The server was restarted, or the run was aborted. Run it again with the same run_id.';
    end if;

    v_keys := array(
        select pgbaton._key_order(k.singleton_key) from pgbaton.spark_chunk as c
        cross join lateral unnest(coalesce(c.singleton_keys, array[null::text])) as k (singleton_key)
        where c.attempt = v_attempt and c.queue = v_queue.name
        order by 1
    );
    if v_keys[1] < v_run.next_key then
        v_attempt := (pgbaton._drop_enqueued_keys(v_queue, array[v_attempt], v_run.next_key)).attempt;
    end if;
    perform pgbaton._unstore(v_queue, array[v_attempt]);
    v_are_new := pgbaton._lock_for_chunks(v_queue, array[v_attempt]);
    for v_chunk in select * from pgbaton._chunks_in_order(v_queue, array[v_attempt]) loop
        inserted := inserted + pgbaton._enqueue_chunk(v_queue, v_chunk, v_are_new, run_id);
        v_rows := v_rows + v_chunk.jobs;
    end loop;
    delete from pgbaton.spark_chunk as c where c.attempt = v_attempt and c.queue = v_queue.name;
    deduped := v_rows - inserted;
    enqueued := enqueued + inserted;
    update pgbaton.enqueue_ledger as l
    set noted_at = pgbaton._now(), jobs = enqueued, duplicates = l.duplicates + deduped,
        -- Nothing sorts between a key and that key with a zero byte appended.
        next_key = case
            when v_has_next then greatest(l.next_key, v_keys[cardinality(v_keys)] || decode('00', 'hex'))
        end
    where l.run_id = spark_commit_slice.run_id and l.queue_id = v_queue.id and l.part = 0;
    return next;
end;
$$;
