-- What to do about a silent worker: release its jobs, unless one of them has lost two leases before, and would probably
-- kill the next worker too. Only then is there a warning.
create or replace function pgbaton._remedy_for_silence(
    worker_id text, out warning text, out action text, out arguments jsonb
)
language plpgsql volatile
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('monitor');
begin
    if pgbaton._has_cohorts() then
        select
            format(
                'Job %s has lost %s leases before, so it probably killed this worker. Do not release it; look at it, '
                'and cancel it.', s.lo, j.losses
            ),
            'get_job', jsonb_build_object('job_id', s.lo)
        into warning, action, arguments
        from pgbaton.held_span as s
        cross join lateral (
            select case
                when s.worker_id = _remedy_for_silence.worker_id and s.state = 'active'
                    and (v_allowed is null or s.queue_id = any (v_allowed)) then pgbaton._lost_leases(s.lo)
            end
            offset 0
        ) as j (losses)
        where j.losses >= 2
        order by j.losses desc, s.lo
        limit 1;
    end if;
    if action is null then
        action := 'mark_worker_unresponsive';
        arguments := jsonb_build_object('worker_id', worker_id);
    end if;
end;
$$;
