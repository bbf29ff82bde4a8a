-- The number of running jobs by queue id, for the queues that have any; null if none has.
create or replace function pgbaton._running_by_queue()
returns jsonb
language plpgsql stable
as $$
begin
    return (
        select jsonb_object_agg(h.queue_id, h.jobs)
        from (select s.queue_id, sum(s.hi - s.lo + 1) as jobs from pgbaton.held_span as s group by s.queue_id) as h
    );
end;
$$;
