-- Names the _busiest_type of a lane's workers; null if they hold no job.
create or replace function pgbaton._why_workers_full(queue_id integer, takers jsonb, queue_ids integer[])
returns text
language plpgsql volatile
as $$
begin
    return (
        select format(
            'Job type "%s" of queue "%s" has %s of the %s that these workers hold; its oldest was claimed at %s.',
            b.job_type, b.queue, b.jobs, case b.total when 1 then '1 job' else b.total || ' jobs' end, b.since
        )
        from pgbaton._busiest_type(queue_id, takers, queue_ids) as b
    );
end;
$$;
