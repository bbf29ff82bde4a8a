-- Adds validated jobs, and returns their ids in input order. Under the policies short, stately and exclusive, their
-- keys must be distinct and free. lane_id and run_at apply to rows without an entry in lane_ids or run_ats.
-- job_ids: ascending ids for them, if the caller has drawn any. In a standard queue each then gets a span of its own,
-- for the reason in _separate_jobs. Raises 22023 or 40001.
create or replace function pgbaton._add_batch(
    queue pgbaton.queue,
    lane_id integer,
    run_at timestamptz,
    payloads jsonb[],
    singleton_keys text[] default null,
    lane_ids integer[] default null,
    run_ats timestamptz[] default null,
    options pgbaton.job_options[] default null,
    expires_ats timestamptz[] default null,
    job_ids bigint[] default null
)
returns bigint[]
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_day constant date := pgbaton._day(v_now);
    v_is_standard constant boolean := queue.policy = 'standard';
    v_keys constant text[] := case
        when v_is_standard then singleton_keys
        else coalesce(singleton_keys, array_fill(null::text, array[cardinality(payloads)]))
    end;
    v_has_baton_locks boolean;
    v_ids bigint[];
    v_spans record;  -- as parallel arrays
begin
    if not v_is_standard then
        v_has_baton_locks := pgbaton._lock_keys(queue.id, v_keys);
    end if;
    v_ids := coalesce(job_ids, array(
        select case when n.no = 1 then pgbaton._next_job_id() else nextval('pgbaton.job_id_seq') end
        from (select generate_series(1, cardinality(payloads)) as no) as n
    ));
    if num_nonnulls(v_keys, lane_ids, options, expires_ats) = 0 then
        insert into pgbaton.job (id, created_at, day, lane_id, payload)
        select unnest(v_ids), v_now, v_day, _add_batch.lane_id, unnest(payloads);
    else
        insert into pgbaton.job (id, created_at, day, lane_id, singleton_key, options, payload, expires_at)
        select
            u.id, v_now, v_day, coalesce(u.lane_id, _add_batch.lane_id), u.singleton_key, u.option, u.payload,
            u.expires_at
        from (
            select
                unnest(v_ids) as id, unnest(lane_ids) as lane_id, unnest(v_keys) as singleton_key,
                unnest(options) as option, unnest(payloads) as payload, unnest(expires_ats) as expires_at
        ) as u;
        if expires_ats is not null then
            perform pgbaton._watch_deadlines(queue.id, v_ids, expires_ats);
            if coalesce(run_at > v_now, false) or run_ats is not null then
                perform pgbaton._refuse_late_jobs(count(*), min(u.expires_at))
                from unnest(run_ats, expires_ats) as u (run_at, expires_at)
                cross join lateral (select coalesce(u.run_at, _add_batch.run_at)) as t (run_at)
                where t.run_at > v_now and t.run_at >= u.expires_at and not pgbaton._waits_for_parents(t.run_at)
                having count(*) > 0;
            end if;
        end if;
    end if;
    if v_is_standard and job_ids is not null then
        perform pgbaton._insert_plain_spans(queue, lane_id, run_at, v_ids, v_ids, v_day, v_keys, lane_ids, run_ats);
        return v_ids;
    end if;
    v_spans := pgbaton._group_into_spans(v_ids, v_keys, lane_ids, run_ats, is_alone => v_is_standard);
    if v_is_standard then
        perform pgbaton._insert_plain_spans(
            queue, lane_id, run_at, v_spans.los, v_spans.his, v_day, v_spans.span_keys, v_spans.span_lane_ids,
            v_spans.span_run_ats
        );
    elsif queue.policy in ('fifo', 'singleton') then
        perform pgbaton._insert_keyed_spans(
            queue, lane_id, run_at, v_spans.los, v_spans.his, v_day, v_spans.span_keys, v_spans.span_lane_ids,
            v_spans.span_run_ats, v_has_baton_locks
        );
    else
        begin
            perform pgbaton._insert_keyed_spans(
                queue, lane_id, run_at, v_spans.los, v_spans.his, v_day, v_spans.span_keys, v_spans.span_lane_ids,
                v_spans.span_run_ats, v_has_baton_locks
            );
        exception when unique_violation then  -- the snapshot was too old to see the other job of a key
            raise exception using
                errcode = 'serialization_failure',
                message = format('a key of queue "%s" was taken by a concurrent transaction', queue.name),
                hint = 'Run the transaction again.';
        end;
    end if;
    return v_ids;
end;
$$;
