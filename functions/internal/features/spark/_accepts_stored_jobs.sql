-- Whether these rows can be written to pgbaton.job at staging and get their spans later, from _insert_stored_spans.
-- That holds in fifo and singleton queues, and in standard queues for rows without keys and due times.
create or replace function pgbaton._accepts_stored_jobs(
    queue pgbaton.queue, singleton_keys text[], run_ats timestamptz[]
)
returns boolean
language sql immutable parallel safe
as $$
    select case queue.policy
        when 'standard' then num_nonnulls(singleton_keys, run_ats) = 0
        else queue.policy in ('fifo', 'singleton')
    end
$$;
