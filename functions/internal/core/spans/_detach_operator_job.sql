-- Detaches one job of the named queue for an operator's call. Raises PB001, PB002, PB003, PB009 or 22004.
create or replace function pgbaton._detach_operator_job(
    queue text, job_id bigint, states pgbaton.job_state[], call text
)
returns pgbaton.span
language plpgsql volatile
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
    v_queue_id integer;
begin
    perform pgbaton._require_action(v_queue, 'operate');
    -- Try the span first, which is the cheaper lookup.
    v_queue_id := coalesce((pgbaton._live_span(job_id)).queue_id, (
        select l.queue_id from pgbaton.job as j
        cross join lateral (select n.queue_id from pgbaton.lane as n where n.id = j.lane_id offset 0) as l
        where j.id = _detach_operator_job.job_id
        limit 1
    ));
    if job_id is not null and v_queue_id is distinct from v_queue.id then
        raise exception using
            errcode = 'PB002',
            message = format('job %s is not in queue "%s"', job_id, queue),
            hint = 'It is in another queue, was never committed, or is past retention.';
    end if;
    return (pgbaton._detach_or_refuse(job_id, states, call, is_fenced => false, action => 'operate'))[1];
end;
$$;
