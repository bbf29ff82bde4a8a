-- The advice on a job that has been running far longer than usual; otherwise null. Usual is the time within which nine
-- in ten of its lane's last 50 jobs completed. Far longer is ten times that and at least a minute, or else longer than
-- longest_wait and twice the usual time, if that is known.
create or replace function pgbaton._why_long_running(span pgbaton.span)
returns text
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_run constant interval := v_now - span.claimed_at;
    v_is_long constant boolean := span.claimed_at < pgbaton._long_ago(v_now);
    v_usual interval;
begin
    if (span.state = 'active' and (v_is_long or v_run > '1 minute')) is not true then
        return null;
    end if;
    select percentile_disc(0.9) within group (order by h.finished_at - h.claimed_at) into v_usual
    from (
        select n.claimed_at, n.finished_at, n.state from pgbaton.job_history as n
        where n.lane_id = (span).lane_id
        order by n.finished_at desc
        limit 50
    ) as h
    where h.state = 'completed';
    return case when coalesce(v_run > v_usual * case when v_is_long then 2 else 10 end, v_is_long) then format(
        'Job %s has been running for %s%s. If its handler hangs, restart worker %s so that the job runs again, and '
        'give the handler a timeout.',
        span.lo, pgbaton._duration_text(v_run), ' instead of the usual ' || pgbaton._duration_text(v_usual),
        span.worker_id
    ) end;
end;
$$;
