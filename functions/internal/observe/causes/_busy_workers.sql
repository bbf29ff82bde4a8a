-- What the workers that may take a job hold instead, the three largest counts first, the job type that fills them, and
-- how many jobs are ahead. words: only the last two, without a time. Names only queues that the caller may operate.
create or replace function pgbaton._busy_workers(job pgbaton.job_info, out sentences text, out words text)
language plpgsql volatile
as $$
declare
    v_operated_ids constant integer[] := pgbaton._allowed_queues('operate');
    v_span constant pgbaton.span := pgbaton._live_span(job.id);
    v_takers constant jsonb := (
        select w.takers from pgbaton._lane_workers(array[v_span.lane_id], pgbaton._now()) as w
    );
    v_ahead constant text := pgbaton._why_jobs_ahead(job.id);
begin
    words := nullif(concat_ws(' ', (
        select format(
            'Job type "%s" of queue "%s" has %s of their %s.',
            b.job_type, b.queue, b.jobs, case b.total when 1 then '1 job' else b.total || ' jobs' end
        )
        from pgbaton._busiest_type(v_span.queue_id, v_takers, v_operated_ids) as b
    ), v_ahead), '');
    sentences := nullif(concat_ws(' ', (
        select string_agg(format(
            'Worker %s holds %s of queue "%s".',
            h.worker_id, case h.jobs when 1 then '1 job' else h.jobs || ' jobs' end,
            (select q.name from pgbaton.queue as q where q.id = h.queue_id)
        ), ' ' order by h.jobs desc, h.worker_id, h.queue_id)
        from (
            select s.worker_id, s.queue_id, sum(s.hi - s.lo + 1) as jobs from pgbaton.held_span as s
            where (v_takers -> s.worker_id)::boolean
                and (v_operated_ids is null or s.queue_id = any (v_operated_ids))
            group by s.worker_id, s.queue_id
            order by 3 desc, 1, 2
            limit 3
        ) as h
    ), pgbaton._why_workers_full(v_span.queue_id, v_takers, v_operated_ids), v_ahead), '');
end;
$$;
