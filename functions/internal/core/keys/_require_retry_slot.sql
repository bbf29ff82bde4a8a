-- Raises PB006 if the policy (stately or exclusive) does not allow a failed job to be retried, because of another job
-- of its key. Takes the producer lock of the key until the transaction ends.
create or replace function pgbaton._require_retry_slot(span pgbaton.span)
returns void
language plpgsql volatile
as $$
declare
    v_other bigint;
begin
    perform pgbaton._lock_keys(span.queue_id, array[span.singleton_key]);
    v_other := pgbaton._retry_obstacle(span);
    if v_other is not null then
        raise exception using
            errcode = 'PB006',
            message = format('job %s of the same key prevents the retry of job %s', v_other, span.lo),
            hint = format('The queue has the policy %s. Wait until that job has finished.', span.policy);
    end if;
end;
$$;
