-- Validates a request, creates its lane if needed and fills in the derived fields. In the result, run_at includes the
-- delay, and after is null exactly if the job has no dependencies.
-- ordinal: the job's position in a batch, null for a single job. The payloads, keys and dedup ids of a batch are left
-- to _check_batch and _register_dedup_ids, which check whole arrays.
-- Raises PB003, PB005, PB010, PB011, 2202E, 22004 or 22023.
create or replace function pgbaton._check_request(
    queue pgbaton.queue, request pgbaton.enqueue_request, ordinal integer
)
returns pgbaton.enqueue_request
language plpgsql volatile
as $$
declare
    v_replaces constant boolean := request.on_duplicate is not distinct from 'replace'
        or num_nonnulls(request.debounce, request.max_wait) > 0;
    v_parent integer;
begin
    request.lane_id := coalesce(
        request.lane_id, pgbaton._lane_id(queue, request.priority, request.job_type, request.tags)
    );
    if num_nonnulls(request.run_at, request.delay) > 0 then
        request.run_at := pgbaton._check_run_at(request.run_at, request.delay);
        request.due_at := request.run_at;
    end if;
    if num_nonnulls(
        request.max_attempts, request.retry_delay, request.retry_backoff, request.backoff_schedule,
        request.keys_if_undelivered, request.headers
    ) > 0 then
        request.options := pgbaton._job_options(
            request.max_attempts, request.retry_delay, request.retry_backoff, request.backoff_schedule,
            request.keys_if_undelivered, request.headers
        );
    end if;
    if ordinal is null then
        perform pgbaton._check_payload(request.payload), pgbaton._check_key(queue, request.singleton_key);
        if request.dedup_id is not null or request.on_duplicate is distinct from 'error' then
            perform pgbaton._check_dedup_id(request.dedup_id, request.on_duplicate);
        end if;
    end if;
    if v_replaces then
        perform pgbaton._check_replacement(queue, request);
        if ordinal is null then
            return request;  -- enqueue_job ignores on_failed when it replaces
        end if;
    end if;
    if num_nonnulls(request.after, request.after_ordinals) > 0 or request.on_failed is distinct from 'wait' then
        request.after := pgbaton._check_after(request.after, request.on_failed, request.after_ordinals);
        foreach v_parent in array coalesce(request.after_ordinals, '{}') loop
            continue when v_parent between 1 and ordinal - 1;
            raise exception using
                errcode = 'invalid_parameter_value',
                message = format('after_ordinals contains %s, which is not an earlier job of this call', v_parent),
                hint = 'Pass positions of earlier jobs in the call, counted from 1. This rules out dependency cycles.';
        end loop;
        if cardinality(request.after) > 0 or cardinality(request.after_ordinals) > 0 then
            request.due_at := 'infinity';
        else
            request.after := null;
        end if;
    end if;
    return request;
end;
$$;
