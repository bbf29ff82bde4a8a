-- Makes a job that is not running a dead letter that does not hold its key. Returns false, and changes nothing, if the
-- job is running or has left its key, or if a lock is not free within 200 ms.
create or replace function pgbaton._fail_leftover(
    queue pgbaton.queue, singleton_key text, job_id bigint, message text
)
returns boolean
language plpgsql volatile
set lock_timeout = '200ms'
as $$
declare
    v_key constant text := coalesce((pgbaton._live_span(job_id)).singleton_key, singleton_key);  -- see _reported_keys
    v_spans pgbaton.span[];
begin
    perform pgbaton._lock_keys(queue.id, array[v_key]);
    if (pgbaton._live_span(job_id)).slot is null then  -- another worker was faster
        return false;
    end if;
    v_spans := pgbaton._detach_jobs(
        array[job_id], array['waiting', 'pending', 'retry', 'unknown_retry', 'failed']::pgbaton.job_state[]
    );
    if coalesce(cardinality(v_spans), 0) = 0 then
        return false;
    end if;
    -- Later jobs overtake this one, and a retry puts it before them again.
    update pgbaton.queue as q set is_reordered = true
    where q.id = queue.id and q.policy = 'fifo' and q.on_exhausted = 'block' and not q.is_reordered;
    if v_spans[1].state = 'failed' then
        perform pgbaton._insert_spans(v_spans);  -- it keeps its own error
    else
        perform pgbaton._fail(v_spans, array[job_id], array[message], false, null);
    end if;
    if (pgbaton._live_span(job_id)).held_key is not null then
        perform pgbaton._release_failed_keys(array[job_id]);
    end if;
    perform pgbaton._audit('report_leftovers', queue.name, job_id, nullif(v_key, ''), message);
    return true;
exception when lock_not_available then
    return false;
end;
$$;
