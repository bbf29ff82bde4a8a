-- The value for queue.is_limited.
create or replace function pgbaton._has_limits(queue_id integer)
returns boolean
language sql stable
as $$
    select exists (select from pgbaton.queue_limit as l where l.queue_id = _has_limits.queue_id)
        or exists (select from pgbaton.tenant_limit as l where l.queue_id = _has_limits.queue_id)
$$;
