-- The fast path that claims one job of a standard queue without limits and with one matching lane. Call it only if no
-- maintenance is due and _event_floor is null. Returns no job if it does not apply or the job cannot be delivered; the
-- caller then uses _pick_and_lease.
create or replace function pgbaton._claim_first(
    worker_id text, queue text, queue_id integer, queue_lease interval, max_attempts integer, job_types text[],
    tags text[], lease interval
)
returns pgbaton.claimed_job
language plpgsql volatile
as $$
declare
    v_first record;
    v_span pgbaton.span;
    v_job pgbaton.claimed_job;
begin
    v_first := pgbaton._pick_from_one_lane(queue_id, job_types, tags, 1);
    if (v_first.cut).lo is null then
        return null;
    end if;
    v_span := (pgbaton._lease_spans(
        null, null, v_first.cut, worker_id, pgbaton._begin_lease(worker_id, array[queue_id], lease), pgbaton._now(),
        coalesce(lease, queue_lease)
    ))[1];
    if pgbaton._has_dependencies_or_limits() then
        perform pgbaton._require_limits_seen(array[v_span], null);
    end if;
    select
        j.id, queue, v_first.job_type, v_first.lane_tags, v_first.priority, v_span.singleton_key, v_span.attempt,
        pgbaton._max_attempts(j.options, max_attempts, v_span.extra_attempts), j.payload,
        j.created_at, v_span.run_at, v_span.claimed_at, v_span.lease_until, v_span.lease_token, (j.options).headers
    into v_job
    from pgbaton.job as j
    where j.id = v_span.lo and pgbaton._is_deliverable(j.payload)
        and (j.expires_at is null or j.expires_at > v_span.claimed_at);
    if not found then
        perform pgbaton._end_undelivered(array[v_span]);
    end if;
    return v_job;
end;
$$;
