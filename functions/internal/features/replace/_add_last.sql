-- Adds the jobs of a round that inherit no position. The arrays share their subscripts, and a null job id skips its
-- request. The after of a replacing request names the predecessors that it must wait for. Raises 22023 or 40001.
create or replace function pgbaton._add_last(
    queue pgbaton.queue, job_ids bigint[], requests pgbaton.enqueue_request[], expires_ats timestamptz[],
    expires_ins interval[]
)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_ids constant bigint[] := array_remove(job_ids[:], null);
    v_request pgbaton.enqueue_request;
    v_run_at timestamptz;
    v_expires_at timestamptz;
    v_waits jsonb[];
    v_waiting_ids bigint[];
    v_requests pgbaton.enqueue_request[];
    v_expires_ats timestamptz[];
begin
    for v_no in array_lower(job_ids, 1) .. array_upper(job_ids, 1) loop
        continue when job_ids[v_no] is null;
        v_request := requests[v_no];
        v_run_at := coalesce(v_request.run_at, pgbaton._add_interval(v_now, v_request.debounce));
        v_expires_at := pgbaton._expiry_time(expires_ats[v_no], expires_ins[v_no], v_run_at);
        if v_request.after is not null then
            if v_request.on_duplicate = 'replace' then
                v_waiting_ids := array_append(v_waiting_ids, job_ids[v_no]);
                v_waits := array_append(v_waits, pgbaton._make_wait(v_request.after, 'supersede', v_run_at));
            end if;
            v_run_at := 'infinity';
        end if;
        if cardinality(v_ids) = 1 then
            perform pgbaton._add_job(
                job_ids[v_no], queue, v_request.lane_id, v_run_at, v_request.payload, v_request.singleton_key,
                v_request.options, v_expires_at
            );
        else
            v_request.due_at := v_run_at;
            v_requests := array_append(v_requests, v_request);
            v_expires_ats := array_append(v_expires_ats, v_expires_at);
        end if;
    end loop;
    if v_requests is not null then
        perform pgbaton._add_batch(
            queue, null, null, array_agg(r.payload), array_agg(r.singleton_key), array_agg(r.lane_id),
            array_agg(r.due_at), array_agg(r.options),
            case when array_remove(v_expires_ats, null) <> '{}' then v_expires_ats end, v_ids
        )
        from unnest(v_requests) as r;
    end if;
    if v_waits is not null then
        perform pgbaton._insert_waits(queue.id, v_waiting_ids, v_waits);
    end if;
end;
$$;
