-- Retries the detached span of one failed job. Raises PB006 if a later job superseded it, or if the policy does not
-- allow it beside another job of its key.
create or replace function pgbaton._retry_failed_job(span pgbaton.span, extra_attempts integer)
returns void
language plpgsql volatile
as $$
declare
    v_other bigint;
begin
    perform pgbaton._refuse_superseded(span, is_in_place => true);
    v_other := (pgbaton._lock_keys_to_revive(array[span], is_in_place => true))[1];
    if v_other is not null then
        raise exception using
            errcode = 'PB006',
            message = format('job %s of the same key prevents the retry of job %s', v_other, span.lo),
            hint = format('The queue has the policy %s. Wait until that job has finished.', span.policy);
    end if;
    perform pgbaton._retry_spans(array[span], extra_attempts);
end;
$$;
