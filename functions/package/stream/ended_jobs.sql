-- The jobs that finished or failed between two offsets from ended_jobs_offset (the first exclusive, the second
-- inclusive), in a queue (null for all that the caller may monitor) and a range from ended_jobs_ranges. A failed job
-- that is retried or deleted before it is read is not returned. A job that became unknown_stopped and then completed is
-- returned once in each state, and so is a failed job that an operator skips.
-- Reads what finished or failed since an hour before after, and what vacuum has not summarized yet.
-- Raises PB001, PB009, 22004 or 22023 for an invalid offset, or 55000 for an offset of another server, an until that
-- is ahead of this transaction (it began earlier, or reads from a lagging replica), or if retention has deleted jobs
-- that finished since after.
create or replace function pgbaton.ended_jobs(
    after jsonb, until jsonb, queue text default null, first_id bigint default null, last_id bigint default null
)
returns setof pgbaton.ended_job
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := pgbaton._queue_filter(queue, 'monitor');
begin
    perform pgbaton._check_offset('after', after);
    perform pgbaton._check_offset('until', until);
    perform pgbaton._check_offset_reached(after, until);
    perform pgbaton._check_retained(after, v_queue_ids, coalesce(first_id, 0));
    return query
    select
        j.id, q.name, l.job_type, l.tags, l.priority, j.singleton_key, e.state, e.resolution, e.attempt, j.payload,
        j.created_at, e.run_at, e.claimed_at, e.started_at, e.ended_at, e.worker_id, r.retry_count, r.last_error,
        r.result
    from pgbaton._finished_between(after, until) as e
    cross join lateral (
        select n.job_type, n.tags, n.priority from pgbaton.lane as n where n.id = e.lane_id offset 0
    ) as l
    cross join lateral (select n.name from pgbaton.queue as n where n.id = e.queue_id offset 0) as q
    cross join lateral (
        select k.id, k.singleton_key, k.payload, k.created_at
        from pgbaton.job as k
        where k.id between e.lo and e.hi
        order by k.id
        offset 0
    ) as j
    left join lateral (
        select n.retry_count, n.last_error, n.result from pgbaton.job_report as n where n.job_id = j.id offset 0
    ) as r on true
    where (v_queue_ids is null or e.queue_id = any (v_queue_ids))
        and e.lo >= coalesce(first_id, 0) and e.lo <= coalesce(last_id, 9223372036854775807);
end;
$$;
