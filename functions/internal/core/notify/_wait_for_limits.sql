-- Lets a worker that has just claimed fewer jobs than it asked for wait for its limited queues until it calls again.
-- Steady work elsewhere would otherwise keep it from ever registering, although it has free slots. Its row is that of a
-- woken worker, so it gets no notification and counts for _offer_time only.
create or replace function pgbaton._wait_for_limits(
    worker_id text, limited_ids integer[], filter pgbaton.worker_filter
)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
begin
    if pgbaton._is_read_committed() then
        perform pgbaton._register_sleeper(row(
            null, worker_id, pgbaton._actor(), pgbaton._channel(worker_id), '{}', filter.job_types, filter.tags, v_now,
            v_now, null, null, false, false, filter.types_by_queue, limited_ids, v_now + pgbaton._offer_time(), null,
            null
        )::pgbaton.sleeper);
    end if;
end;
$$;
