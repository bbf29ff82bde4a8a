-- Deletes the records of runs that began more than 30 days ago and have enqueued nothing since then. If such a run is
-- sent again, it is enqueued again.
-- names: each is the queue ids, a space and the run id, because producers that are restricted to different queues may
-- use the same run id.
create or replace function pgbaton._maintain_delete_old_spark_runs(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(1000);
    v_run record;
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._found_rows(v_max_rows, array(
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
        )));
    end if;
    for v_run in
        select split_part(n.name, ' ', 1)::integer[] as queue_ids, substr(n.name, strpos(n.name, ' ') + 1) as run_id
        from unnest(names) as n (name)
    loop
        delete from pgbaton.enqueue_run as r where r.run_id = v_run.run_id and r.queue_ids = v_run.queue_ids;
        with forgotten as (
            delete from pgbaton.enqueue_ledger as l
            -- A part may have been enqueued since the run was found.
            where l.run_id = v_run.run_id and l.queue_ids = v_run.queue_ids and l.noted_at < at - interval '30 days'
            returning l.queue_id, l.part
        ), duplicates as (
            delete from pgbaton.enqueue_duplicate as n
            where n.run_id = v_run.run_id and (n.queue_id, n.part) in (select f.queue_id, f.part from forgotten as f)
        )
        delete from pgbaton.enqueue_range as n
        where n.run_id = v_run.run_id and (n.queue_id, n.part) in (select f.queue_id, f.part from forgotten as f);
    end loop;
    return jsonb '{}';
end;
$$;
