-- For map_rows: the answer of each row, or the step that it needs. ordinal is the row's place in row_hashes. Needs
-- pgbaton_monitor too.
--
-- step is null if the row has a job that stands, whose state, result and error follow. It is "changed" if the row has
-- other values than job_id and on_changed_row is "fail". Any other step asks for a job: "new", "edited", "other
-- version", "overtaken" (an earlier job of the row may have had its effect later) or "removed" (row_id says what).
-- live_jobs are all of the row's, and outdated_jobs the dead letters among them that should be skipped. lacks_id says
-- that the answer has no row_id.
--
-- version_tag: the tag of the call's jobs, up to the end of its version; see spark_take_up.
-- on_changed_row: "fail", "sync", "rerun" or "keep", as in map_rows.
-- row_hashes: SHA-256 of the text of each row's id.
-- value_hashes: those of spark_hash_values; null if the rows have left the table.
-- retention: judges by this period instead of the stored one.
-- reserves: gives each row that asks for a job the dedup_id under which to enqueue it, the same in each call. It
-- also cancels the removal of a row that is back, which then needs no job if that removal never ran.
-- row_ids: with reserves, each row's id, key and tenant, to keep for its removal.
-- rejected_jobs: for each row, null or a job whose result is to be replaced.
-- Raises PB001, PB009, 22004, 22023, 2202E or 42501.
create or replace function pgbaton.spark_answers(
    queue text, version_tag text, on_changed_row text, row_hashes bytea[], value_hashes bytea[],
    retention interval default null, reserves boolean default false, row_ids jsonb[] default null,
    rejected_jobs bigint[] default null
)
returns table (
    ordinal integer, step text, dedup_id text, job_id bigint, state pgbaton.job_state, result jsonb, error text,
    live_jobs bigint[], outdated_jobs bigint[], row_id jsonb, lacks_id boolean
)
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := case
        when reserves then pgbaton._lock_queue_shared(queue) else pgbaton._require_queue(queue)
    end;
    v_since timestamptz;
    v_keeps_ids boolean;
    v_row record;
    v_next pgbaton.row_step;
begin
    perform
        pgbaton._require_answers(v_queue), pgbaton._check_duration('retention', retention),
        pgbaton._check_row_hashes('row_hashes', row_hashes, 32),
        pgbaton._check_row_hashes('value_hashes', coalesce(value_hashes, '{}'), 48),
        pgbaton._check_same_length('row_hashes', cardinality(row_hashes), 'value_hashes', cardinality(value_hashes)),
        pgbaton._check_same_length('row_hashes', cardinality(row_hashes), 'row_ids', cardinality(row_ids)),
        pgbaton._check_same_length('row_hashes', cardinality(row_hashes), 'rejected_jobs', cardinality(rejected_jobs));
    if (on_changed_row in ('fail', 'sync', 'rerun', 'keep')) is not true or version_tag is null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format(
                'on_changed_row is %s and version_tag %s', pgbaton._quoted(on_changed_row), pgbaton._quoted(version_tag)
            ),
            hint = 'Pass "fail", "sync", "rerun" or "keep", and the tag that spark_begin_map was given.';
    end if;
    select
        coalesce(pgbaton._add_interval(pgbaton._now(), -coalesce(spark_answers.retention, q.retention)), '-infinity'),
        q.keeps_ids
    into v_since, v_keeps_ids
    from pgbaton.map_queue as q
    where q.queue_id = v_queue.id;
    if reserves and not found then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('no call of map_rows has begun in queue "%s"', v_queue.name),
            hint = 'Call spark_begin_map first.';
    end if;
    if reserves and v_keeps_ids and value_hashes is not null then
        perform pgbaton._cancel_removals(v_queue.id, row_hashes);
    end if;

    for v_row in
        select r.*, array(select a from pgbaton._answers_of(v_queue.id, r.hash, v_since) as a) as answers
        from (
            select u.* from unnest(row_hashes, value_hashes, row_ids, rejected_jobs)
                with ordinality as u (hash, values_hash, row_id, rejected, n)
            order by u.hash
            offset 0
        ) as r
    loop
        loop
            v_next := pgbaton._next_step(v_row.answers, v_row.values_hash, version_tag, on_changed_row, v_row.rejected);
            if v_next.step = 'unrecorded' then
                perform pgbaton._record_answers(array[v_next.job_id]);
                -- If the job is gone as well, the answer is only reserved.
                delete from pgbaton.dedup as d
                where d.queue_id = v_queue.id and d.job_id = v_next.job_id
                    and pgbaton._state_of(v_next.job_id) is null;
            elsif reserves and v_next.step <> 'changed' and v_next.dedup_id is null then
                v_next.dedup_id := pgbaton._reserve_answer(
                    v_queue.id, v_row.hash, v_row.answers, v_row.values_hash, version_tag,
                    coalesce(v_next.row_id, v_row.row_id), prunes => on_changed_row = 'sync'
                );
                exit when v_next.dedup_id is not null;
            else
                v_next.lacks_id := coalesce(v_next.lacks_id, v_next.dedup_id is not null);
                exit;
            end if;
            v_row.answers := array(select a from pgbaton._answers_of(v_queue.id, v_row.hash, v_since) as a);
        end loop;
        if reserves and v_next.lacks_id and v_row.row_id is not null then
            update pgbaton.answer as a set row_id = v_row.row_id where a.ctid = any (array(
                select o.ctid from pgbaton.answer as o
                where o.queue_id = v_queue.id and o.row_hash = v_row.hash and o.row_id is null
                    and o.values_hash is not null
                for update skip locked
            ));
        end if;
        if reserves and v_next.step is distinct from 'changed'
            and (v_next.outdated_jobs is not null or v_row.rejected is not null)
        then
            perform pgbaton._forget_answers(array(
                select o.ctid from pgbaton.answer as o
                where o.queue_id = v_queue.id and o.row_hash = v_row.hash
                    and coalesce(o.job_id, pgbaton._live_job_of(o)) = any (v_next.outdated_jobs || v_row.rejected)
                for update skip locked
            ), with_ids => false);
        end if;
        ordinal := v_row.n;
        step := v_next.step;
        dedup_id := v_next.dedup_id;
        job_id := v_next.job_id;
        state := v_next.state;
        result := v_next.result;
        error := v_next.error;
        live_jobs := v_next.live_jobs;
        outdated_jobs := v_next.outdated_jobs;
        row_id := v_next.row_id;
        lacks_id := v_next.lacks_id is true;
        return next;
    end loop;
end;
$$;
