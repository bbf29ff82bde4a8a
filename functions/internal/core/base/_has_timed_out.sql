-- Whether statement_timeout has elapsed. This distinguishes a timeout from a cancel request, since both raise 57014.
create or replace function pgbaton._has_timed_out()
returns boolean
language sql volatile
as $$
    select coalesce(
        clock_timestamp() >= statement_timestamp() + nullif(current_setting('statement_timeout')::interval, '0'), false
    )
$$;
