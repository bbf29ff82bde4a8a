-- The first time before until at which a job of these queues becomes due or a lease expires; null if there is none. It
-- is in the past if maintenance has yet to handle that job, for example because another transaction has locked it.
create or replace function pgbaton._next_due_time(queue_ids integer[], until timestamptz)
returns timestamptz
language plpgsql stable
as $$
begin
    -- Rows below the watermarks have been handled, or _sweep will find them.
    return (
        select least(
            (
                select s.run_at from only pgbaton.span as s
                where not s.ready and s.state in ('pending', 'retry', 'unknown_retry')
                    and s.run_at >= w.due_from and s.run_at < _next_due_time.until and s.queue_id = any (queue_ids)
                order by s.run_at
                limit 1
            ), (
                select e.lease_until
                from pgbaton._first_expiry(w.leases_from, _next_due_time.until, false, queue_ids) as e
            ) + interval '1 microsecond'
        )
        from pgbaton._scan_bounds() as w
    );
end;
$$;
