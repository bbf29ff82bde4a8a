-- Retries the detached span of one failed job. Raises PB006.
create or replace function pgbaton._retry_failed_job(span pgbaton.span, extra_attempts integer)
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._refuse_superseded(span, is_in_place => true);
    if span.policy in ('stately', 'exclusive') then
        perform pgbaton._require_retry_slot(span);
    end if;
    perform pgbaton._retry_spans(array[span], extra_attempts);
end;
$$;
