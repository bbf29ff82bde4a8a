-- Whether a call may detach jobs from this span. The span must be in one of the states and queues (null for all). A job
-- that a key batch has reserved may be running, so it qualifies only if active jobs do. A fenced call needs the span's
-- token; it may omit the token unless _needs_lease_token.
-- Must stay inlinable.
create or replace function pgbaton._is_detachable(
    span pgbaton.span, states pgbaton.job_state[], is_fenced boolean, token bigint, allowed_queue_ids integer[]
)
returns boolean
language sql volatile
as $$
    select
        span.state = any (states)
        and ('active' = any (states)
            or not pgbaton._is_reserved(span.state, span.lease_token, span.queue_id, span.singleton_key))
        and (allowed_queue_ids is null or span.queue_id = any (allowed_queue_ids))
        and (not is_fenced or span.lease_token = token
            or (token is null and not pgbaton._needs_lease_token(span.queue_id)))
$$;
