-- For report_and_claim, after these outcomes were applied with these verdicts and states: finds the jobs whose next
-- attempt is not due before their deadline, and applies their announces_expiry and expire_early. Returns the states
-- afterwards, and the deadline of each such job by position; deadlines is null if no job has one.
create or replace function pgbaton._settle_late_retries(
    outcomes jsonb, job_ids bigint[], verdicts text[], inout states pgbaton.job_state[], out deadlines timestamptz[]
)
language plpgsql volatile
as $$
declare
    v_job record;
    v_ordinals integer[];
begin
    for v_job in
        select u.id, u.ordinal::integer, j.expires_at
        from unnest(job_ids) with ordinality as u (id, ordinal)
        cross join lateral (
            select k.expires_at from pgbaton.job as k where k.id = u.id and k.expires_at is not null offset 0
        ) as j
    loop
        deadlines := coalesce(deadlines, array_fill(null::timestamptz, array[cardinality(job_ids)]));
        -- A refused outcome counts too, since it may repeat one whose answer was lost.
        continue when (case
            when states[v_job.ordinal] in ('retry', 'waiting')
                then (pgbaton._live_span(v_job.id)).run_at >= v_job.expires_at
            when states[v_job.ordinal] = 'stopped' then exists (
                select from pgbaton.job_history as h
                where pgbaton._covers(h.lo, h.hi, v_job.id) and h.resolution = 'expired'
            )
        end) is not true;
        deadlines[v_job.ordinal] := v_job.expires_at;
        continue when verdicts[v_job.ordinal] <> 'ok' or states[v_job.ordinal] = 'stopped';
        if (outcomes -> (v_job.ordinal - 1) ->> 'announces_expiry')::boolean then
            insert into pgbaton.expired_retry (expired_at, job_id, queue_id, lane_id, announced_attempt, has_expired)
            select v_job.expires_at, v_job.id, s.queue_id, s.lane_id, s.attempt, false
            from pgbaton._live_span(v_job.id) as s
            on conflict on constraint expired_retry_pkey do update set announced_attempt = excluded.announced_attempt;
        end if;
        if (outcomes -> (v_job.ordinal - 1) ->> 'expire_early')::boolean then
            v_ordinals := array_append(v_ordinals, v_job.ordinal);
        end if;
    end loop;
    if v_ordinals is not null then
        perform pgbaton._expire_unclaimed(array(select job_ids[o.ordinal] from unnest(v_ordinals) as o (ordinal)));
        for v_job in select o.ordinal from unnest(v_ordinals) as o (ordinal) loop
            states[v_job.ordinal] := pgbaton._state_of(job_ids[v_job.ordinal]);
        end loop;
    end if;
end;
$$;
