-- The fast way to add many jobs with the same options: one for each payload. Returns their ids in input order, none for
-- an empty array.
-- payloads: one for each job.
-- singleton_keys: one for each payload, null for none; required in a FIFO queue.
-- The other parameters are as in enqueue_job, and apply to all jobs.
-- All or nothing; the message says which payload or key was refused.
-- Raises PB001, PB003, PB005, PB006 (the policy allows no further job of a key), PB009, PB010, PB011, 2202E (arrays of
-- different lengths), 22004 or 22023.
create or replace function pgbaton.enqueue_batch(
    queue text,
    payloads jsonb[],
    singleton_keys text[] default null,
    priority integer default 100,
    job_type text default '',
    tags text[] default '{}',
    run_at timestamptz default null,
    headers jsonb default null,
    expires_at timestamptz default null,
    expires_in interval default null
)
returns setof bigint
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_queue_shared(queue);
    v_request pgbaton.enqueue_request;  -- what all jobs share
    v_expires_ats timestamptz[];
begin
    v_request.priority := priority;
    v_request.job_type := job_type;
    v_request.tags := tags;
    v_request.run_at := run_at;
    v_request.headers := headers;
    v_request.on_failed := 'wait';
    v_request := pgbaton._check_request(v_queue, v_request, ordinal => 1);
    perform pgbaton._check_batch(v_queue, payloads, singleton_keys);
    if expires_at is not null or expires_in is not null then
        perform pgbaton._check_deadline(expires_at, expires_in);
        v_expires_ats := array_fill(pgbaton._expiry_time(expires_at, expires_in, run_at), array[cardinality(payloads)]);
    end if;
    if cardinality(payloads) = 0 then
        return;
    end if;
    return query select * from pgbaton._add_jobs(
        v_queue, payloads, singleton_keys, null, null,
        case when headers is not null then array_fill(v_request.options, array[cardinality(payloads)]) end,
        v_request.lane_id, v_request.due_at, false, v_expires_ats
    );
end;
$$;
