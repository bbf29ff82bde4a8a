create or replace function pgbaton.report_and_claim(
    outcomes jsonb default '[]', worker_id text default null, subscriptions jsonb default null,
    tags text[] default '{}', batch_size integer default 10, lease interval default null,
    key_batch_size integer default 1
)
returns table (
    kind text, verdict text, state pgbaton.job_state, wait interval, error text,
    id bigint, queue text, job_type text, job_tags text[], priority integer, singleton_key text, attempt integer,
    max_attempts integer, payload jsonb, created_at timestamptz, run_at timestamptz, claimed_at timestamptz,
    lease_until timestamptz, lease_token bigint, headers jsonb, is_exclusive boolean, is_reserved boolean
)
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_claims constant boolean := worker_id is not null and batch_size is distinct from 0;
    v_reports constant boolean := coalesce(outcomes <> '[]', false);
    v_tags constant text[] := case when tags = '{}' then tags else pgbaton._normal_tags(tags) end;
    v_filter constant record := pgbaton._subscribe(subscriptions);
    v_limited_ids integer[];
    v_report record;
    v_row record;
    v_claim record;
    v_returned bigint;
begin
    if v_claims then
        if (octet_length(worker_id) between 1 and 255 and batch_size between 1 and 100000 and lease is null) is not true
        then
            perform pgbaton._check_claim(worker_id, null, batch_size, lease);
        end if;
        if (key_batch_size between 1 and 1000) is not true then
            raise exception using
                errcode = 'invalid_parameter_value',
                message = format('key_batch_size is %s', coalesce(key_batch_size::text, 'null')),
                hint = 'Pass how many consecutive jobs of a key to claim, from 1 to 1000.';
        end if;
        -- These two must run before the transaction writes.
        if not pgbaton._is_read_committed() then
            perform pgbaton._pass_on();
        end if;
        if v_reports and pg_current_xact_id_if_assigned() is null and not pgbaton._is_tended(pgbaton._now()) then
            perform pgbaton._note_ahead(pgbaton._now());
        end if;
    end if;

    if v_reports then
        -- The claim takes the slots that the outcomes free, so idle workers are notified after it.
        if v_claims and pg_sequence_last_value('pgbaton.edge_seq') is not null then  -- limits may exist
            v_limited_ids := array(
                select distinct s.queue_id from pgbaton.held_span as s
                where s.lease_token = any (array(select g.lease_token from pgbaton._outcome_groups(outcomes) as g))
            );
        end if;
        v_report := pgbaton._report(outcomes, v_limited_ids is null);
        kind := 'reported';
        for v_row in
            select * from unnest(v_report.job_ids, v_report.verdicts, v_report.states) as r (id, verdict, state)
        loop
            id := v_row.id;
            verdict := v_row.verdict;
            state := v_row.state;
            return next;
        end loop;
    end if;
    if not v_claims then
        return;
    end if;

    begin
        v_claim := pgbaton._claim_next(
            worker_id, v_filter.queues, v_filter.job_types, v_filter.types_by_queue, v_tags, batch_size, lease,
            key_batch_size
        );
    exception
        when data_exception or integrity_constraint_violation or object_not_in_prerequisite_state
            or insufficient_resources or program_limit_exceeded or internal_error or sqlstate 'PB000'
        then
            if not v_reports then
                raise;
            end if;
            raise warning using
                errcode = sqlstate,
                message = format('the outcomes were stored, but no job could be claimed: %s', sqlerrm),
                hint = 'A call without outcomes will raise this error.';
            v_claim := pgbaton._claim_next(worker_id, '{}', null, null, v_tags, batch_size, lease, 1);
            v_claim.wait := '0';
    end;
    if v_claim.spans is not null then
        return query
        select 'claimed', null::text, null::pgbaton.job_state, null::interval, null::text, c.*
        from pgbaton._leased_jobs(v_claim.spans, v_claim.first_day, v_claim.last_day) as c;
        get diagnostics v_returned = row_count;
        if v_returned < v_claim.jobs then
            perform pgbaton._fail_undeliverable(v_claim.spans);
        end if;
    end if;
    if v_limited_ids is not null then
        perform pgbaton._wake_limited(v_limited_ids, jsonb_array_length(outcomes));
    end if;

    id := null;
    state := null;
    verdict := null;
    kind := 'next';
    wait := v_claim.wait;
    return next;
    kind := 'skipped';
    wait := null;
    foreach queue in array coalesce(v_filter.unavailable, '{}') loop
        select e.code, e.message into verdict, error from pgbaton._queue_error(queue) as e;
        continue when verdict is null;
        return next;
    end loop;
end;
$$;
comment on function pgbaton.report_and_claim(jsonb, text, jsonb, text[], integer, interval, integer) is
'The worker protocol in one call: stores the outcomes of jobs, claims the next ones, and says when to call again.

outcomes: a JSON array of objects with job_id, lease_token and outcome. The outcome is completed (the default; takes
result), failed (error_message; optional error_stack, retryable, run_in), released, deferred (run_in) or cancelled.
Released and deferred jobs lose no attempt. For a job that is being cancelled, every outcome but completed acknowledges
the cancellation.

subscriptions: a JSON array of objects with queue and job_type, where a missing field matches all; null is all jobs.
tags, batch_size and lease are those of claim_job_batch. Without worker_id, or with batch_size 0, nothing is claimed.
key_batch_size: each claimed FIFO job brings the following jobs of its key, up to this number in all. Run and report
them in order; any outcome but completed returns the rest to the queue.

Rows come by kind. reported: id, verdict (ok, lease_lost, invalid_state or not_found) and the resulting state, for each
outcome in order. claimed: a job; is_exclusive if its key admits no other running job, is_reserved if it continues the
key batch of the row before. next: wait, the time until the next claim is useful; 0 after a full claim. skipped: a
queue that does not exist or is not granted, with its SQLSTATE in verdict, and error.

If the claim fails, the outcomes stay stored and a warning is sent. Raises 2202E, 22004, 22023 or PB011 for a bad
argument, and then stores nothing.';
