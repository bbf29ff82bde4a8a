-- Locks and returns a batch of runs that began more than 30 days ago and have enqueued nothing since then. Each is
-- named "queue_ids run_id", because producers that are restricted to different queues may use the same run id. Never
-- waits.
create or replace function pgbaton._old_runs(at timestamptz)
returns text[]
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(1000);
begin
    return pgbaton._found_rows(v_max_rows, array(
        -- A run's records grow with its jobs, so the batch is limited by jobs as well.
        select format('%s %s', n.queue_ids, n.run_id)
        from (
            select
                o.run_id, o.queue_ids,
                sum(l.jobs) over (order by o.run_id, o.ctid) - l.jobs as jobs_before
            from (
                select a.ctid, a.run_id, a.queue_ids from pgbaton.enqueue_run as a
                where a.begun_at < at - interval '30 days' and not exists (
                    select from pgbaton.enqueue_ledger as l
                    where l.run_id = a.run_id and l.queue_ids = a.queue_ids
                        and l.noted_at >= at - interval '30 days'
                )
                limit v_max_rows
                for update skip locked
            ) as o
            cross join lateral (
                select coalesce(sum(m.jobs), 0) as jobs from pgbaton.enqueue_ledger as m
                where m.run_id = o.run_id and m.queue_ids = o.queue_ids
                offset 0
            ) as l
        ) as n
        where n.jobs_before < 10000000
    ));
end;
$$;
