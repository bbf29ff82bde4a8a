-- The bulk form of change_priority: changes those of the jobs that are unclaimed, delayed or retrying, and returns how
-- many. Locks their queues first, by id. Raises PB010.
create or replace function pgbaton._prioritize_jobs(job_ids bigint[], priority integer)
returns bigint
language plpgsql volatile
as $$
declare
    v_queue_id integer;
    v_queue pgbaton.queue;
    v_spans pgbaton.span[];
begin
    perform pgbaton._lock_queues_of(job_ids);
    v_spans := pgbaton._detach_jobs(
        job_ids, array['pending', 'waiting', 'retry', 'unknown_retry']::pgbaton.job_state[]
    );
    for v_queue_id in
        select distinct s.queue_id from unnest(v_spans) as s order by s.queue_id
    loop
        select q.* into v_queue from pgbaton.queue as q where q.id = v_queue_id;
        perform pgbaton._set_span_priority(
            v_queue, array(select s::pgbaton.span from unnest(v_spans) as s where s.queue_id = v_queue_id), priority
        );
    end loop;
    return pgbaton._count_jobs(v_spans);
end;
$$;
