create or replace function pgbaton._claim_first(
    worker_id text, queue text, job_types text[], tags text[], lease interval
)
returns pgbaton.claimed_job
language plpgsql volatile
as $$
declare
    v_queue pgbaton.queue;
    v_first record;
    v_span pgbaton.span;
    v_job pgbaton.claimed_job;
begin
    select q.* into v_queue from pgbaton.queue as q where q.name = _claim_first.queue;
    if (v_queue.policy = 'standard' and not (v_queue.is_paused or v_queue.is_limited or pgbaton._has_grants())
        and pgbaton._is_unlocked(pgbaton._advisory_class('queue drain'), v_queue.id)) is not true
    then
        return null;
    end if;
    v_first := pgbaton._cut_first(v_queue.id, job_types, tags, 1);
    v_span := v_first.cut;
    if v_span.lo is null then
        return null;
    end if;
    v_span := (pgbaton._lease(
        null, null, v_span, worker_id, pgbaton._begin_lease(worker_id, array[v_queue.id], lease), pgbaton._now(),
        coalesce(lease, v_queue.lease)
    ))[1];
    if pg_sequence_last_value('pgbaton.edge_seq') is not null then  -- limits may exist
        perform pgbaton._require_limits_seen(array[v_span], null);
    end if;
    select
        j.id, v_queue.name, v_first.job_type, v_first.lane_tags, v_first.priority, v_span.singleton_key, v_span.attempt,
        coalesce((j.options).max_attempts, v_queue.max_attempts) + coalesce(v_span.extra_attempts, 0), j.payload,
        j.created_at, v_span.run_at, v_span.claimed_at, v_span.lease_until, v_span.lease_token, (j.options).headers
    into v_job
    from pgbaton.job as j
    where j.day = v_span.day and j.id = v_span.lo and pgbaton._is_deliverable(j.payload);
    if not found then
        perform pgbaton._fail_undeliverable(array[v_span]);
    end if;
    return v_job;
end;
$$;
comment on function pgbaton._claim_first(text, text, text[], text[], interval) is
'The fast path for one job of a standard queue with one matching lane, when no maintenance is due. Null if it does not
apply.';
