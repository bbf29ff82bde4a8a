-- For map_rows: returns what the queue remembers of the latest call, and whether it has a completed answer. The first
-- call is remembered at once, and the jobs that 0.8.0 sent become answers of its version. Needs pgbaton_monitor too.
-- version, version_tag: the version of the call's handler, and its tag as in spark_answers.
-- handler_name, handler_digest: its fingerprint.
-- map_paths: as in spark_hash_values.
-- is_accepted: the call has passed its checks, so the queue remembers it instead of the last one.
-- retention: sets how long answers are kept, and needs pgbaton_operator.
-- as_of, is_as_of_time: the call's snapshot, which is remembered unless a newer one is.
-- retries, has_removals: whether the call passes retry_failed and on_removed.
-- column_types: an object with the Spark type of each column of its payloads. known_types has those of all calls.
-- own_version is the version that this handler had, if another has come since.
-- Raises PB001, PB009, 22004, 22023 or 42501.
create or replace function pgbaton.spark_begin_map(
    queue text, version text, version_tag text, handler_name text, handler_digest text,
    map_paths jsonpath[] default '{}', is_accepted boolean default false, retention interval default null,
    as_of bigint default null, is_as_of_time boolean default null, retries boolean default false,
    has_removals boolean default false, column_types jsonb default '{}'
)
returns table (
    last_version text, last_name text, last_digest text, last_as_of bigint, is_last_as_of_time boolean,
    has_answers boolean, own_version text, has_retried boolean, keeps_ids boolean, known_types jsonb
)
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_queue_shared(queue);
begin
    perform pgbaton._require_answers(v_queue), pgbaton._check_duration('retention', retention);
    if num_nulls(version, version_tag, handler_name, handler_digest, map_paths) > 0 then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'the version, its tag, the fingerprint or map_paths is null',
            hint = 'Pass all of them.';
    end if;
    if retention is not null then
        perform pgbaton._require_action(v_queue, 'operate');
        if not has_function_privilege(pgbaton._actor(), 'pgbaton.drop_queue(text, boolean)', 'execute') then
            raise exception using
                errcode = 'insufficient_privilege',
                message = format('role %s may not set the retention of queue "%s"', pgbaton._actor(), v_queue.name),
                hint = 'Grant it pgbaton_operator, or pass no retention.';
        end if;
    end if;
    if pgbaton._keeps_answers(v_queue.id) is not true then
        perform pg_advisory_xact_lock(pgbaton._advisory_class('map queues'), 0);
        perform setval(
            'pgbaton.map_queue_seq',
            coalesce(pg_sequence_last_value('pgbaton.map_queue_seq'), 0) | pgbaton._map_queue_bit(v_queue.id)
        );
    end if;
    insert into pgbaton.map_queue (queue_id, version, handler_name, handler_digest, map_paths)
    values (v_queue.id, version, handler_name, handler_digest, map_paths)
    on conflict on constraint map_queue_pkey do nothing;
    if found then
        perform pgbaton._convert_dedup_ids(v_queue.id, version_tag, map_paths);
    end if;
    if is_accepted then
        update pgbaton.map_queue as q
        set version = spark_begin_map.version, handler_name = spark_begin_map.handler_name,
            handler_digest = spark_begin_map.handler_digest, map_paths = spark_begin_map.map_paths,
            retention = coalesce(spark_begin_map.retention, q.retention),
            as_of = greatest(q.as_of, spark_begin_map.as_of),
            is_as_of_time = coalesce(q.is_as_of_time, spark_begin_map.is_as_of_time),
            versions = (q.versions || jsonb_build_object(q.handler_digest, q.version)) - spark_begin_map.handler_digest,
            has_retried = retries is true, keeps_ids = q.keeps_ids or has_removals is true,
            column_types = q.column_types || coalesce(spark_begin_map.column_types, '{}')
        where q.queue_id = v_queue.id;
    end if;
    return query
    select q.version, q.handler_name, q.handler_digest, q.as_of, q.is_as_of_time, exists (
        select from pgbaton.answer as a
        where a.queue_id = q.queue_id and a.finished_at is not null and a.values_hash is not null
            and a.state = 'completed'
    ), q.versions ->> spark_begin_map.handler_digest, q.has_retried, q.keeps_ids, q.column_types
    from pgbaton.map_queue as q
    where q.queue_id = v_queue.id;
end;
$$;
