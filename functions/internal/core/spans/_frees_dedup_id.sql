-- Whether the dedup id of this job may go to a new job, because its work is not done and is not going to be. That holds
-- for a job that is being cancelled, that waits past its deadline, or that left the queue without completing. A job
-- that was skipped or replaced keeps its id, and so does one that was erased: see _detach_dedup_ids.
-- run_payload: that of the new job if it is a row of a Spark run. Runs read their source again unattended, so only
-- expiry frees the id for a row that has not changed. Raises 40001.
create or replace function pgbaton._frees_dedup_id(job_id bigint, run_payload jsonb default null)
returns boolean
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_fate text;
begin
    -- One statement, so that a job that moves to the history meanwhile is found.
    v_fate := (
        (
            select case
                when h.state = 'completed' or h.resolution in ('skipped', 'replaced') then 'settled'
                when h.resolution = 'expired' then 'expired'
                else 'cancelled'
            end
            from pgbaton.job_history as h
            where pgbaton._covers(h.lo, h.hi, _frees_dedup_id.job_id)
            order by h.lo desc
            limit 1
        )
        union all
        select case
            when s.state = 'cancelling' then 'cancelled'
            when s.state in ('active', 'failed') then 'live'
            when pgbaton._is_reserved(s.state, s.lease_token, s.queue_id, s.singleton_key) then 'live'
            when (select j.expires_at from pgbaton.job as j where j.id = _frees_dedup_id.job_id) <= v_now then 'late'
            else 'live'
        end
        from pgbaton.span as s
        where pgbaton._covers(s.lo, s.hi, _frees_dedup_id.job_id)
        limit 1
    );
    if v_fate = 'late' and not pgbaton._is_read_committed() then
        -- The job may have started in time, after the snapshot. The lock then raises 40001.
        perform from pgbaton.span as s where pgbaton._covers(s.lo, s.hi, _frees_dedup_id.job_id) for share skip locked;
    elsif v_fate = 'cancelled' and run_payload is not null then
        return not exists (
            select from pgbaton.job as j where j.id = _frees_dedup_id.job_id and j.payload = run_payload
        );
    end if;
    return coalesce(v_fate in ('cancelled', 'expired', 'late'), false);
end;
$$;
