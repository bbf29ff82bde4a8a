-- Returns detached spans whose handlers never started to the state that they had before the claim, with their run_at
-- and position. Only in short and stately queues a pending job becomes a retry, since a newer job may have taken its
-- place. A key batch goes behind the other claimable keys.
create or replace function pgbaton._unclaim(spans pgbaton.span[])
returns void
language plpgsql volatile
as $$
declare
    v_span pgbaton.span;
    v_pending pgbaton.span[];
    v_recovered pgbaton.span[];
    v_retries pgbaton.span[];
begin
    foreach v_span in array spans loop
        if v_span.held_key is not null and v_span.lease_token >= pgbaton._first_key_batch_token() then
            v_span.position := nextval('pgbaton.position_seq');  -- its key has had its turn
        end if;
        v_span.attempt := v_span.attempt - 1;
        if v_span.attempt = 0 and v_span.extra_attempts is null and v_span.started_at is null
            and (v_span.policy in ('short', 'stately')) is not true
            and (v_span.key_position is null or v_span.held_key is not null)
        then
            v_span.state := 'pending';
            v_span.ready := true;
            v_span.slot := pgbaton._slot(v_span.policy, 'pending', null, 0, v_span.held_key, v_span.lo);
            v_span.lease_token := null;
            v_span.lease_until := null;
            v_span.claimed_at := null;
            v_span.changed_at := null;
            v_span.worker_id := null;
            v_pending := array_append(v_pending, v_span);
        -- Its previous attempt ended without an error, so it lost that lease. The state keeps it isolated.
        elsif v_span.attempt > 0 and exists (select from pgbaton.suspect_job as j where j.job_id = v_span.lo)
            and not exists (
                select from pgbaton.job_error as e
                where e.job_id = v_span.lo and e.day = v_span.day and e.attempt = v_span.attempt
            )
        then
            v_recovered := array_append(v_recovered, v_span);
        else
            v_retries := array_append(v_retries, v_span);
        end if;
    end loop;
    if v_recovered is not null then
        perform pgbaton._reinsert_claimable(v_recovered, 'unknown_retry', null);
    end if;
    if v_retries is not null then
        perform pgbaton._reinsert_claimable(v_retries, 'retry', null);
    end if;
    if v_pending is null then
        return;
    end if;
    perform pgbaton._insert_spans(v_pending);
    if pgbaton._has_dependencies_or_limits() then
        perform pgbaton._release_capacity(v_pending);
    end if;
    -- Their positions may lie below the lane's watermark.
    insert into pgbaton.rewind (lane_id, position)
    select s.lane_id, min(s.position) from unnest(v_pending) as s group by s.lane_id;
    perform pgbaton._wake_lanes(
        array(select s.lane_id from unnest(v_pending) as s), jobs => pgbaton._count_jobs(v_pending)
    );
end;
$$;
