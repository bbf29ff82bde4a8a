-- Recovers the detached spans of a lost worker and returns the number of jobs. Active jobs become claimable at their
-- previous position, or fail with the reason if no attempt is left or they are _crashing_jobs. Cancelling jobs become
-- unknown_stopped. Jobs whose lease had expired are counted in lease_loss. Each attempt is recorded in lost_attempt.
create or replace function pgbaton._recover(spans pgbaton.span[], reason text)
returns bigint
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_spent_ids bigint[];
    v_spent pgbaton.span[];
    v_active pgbaton.span[];
begin
    if spans is null or cardinality(spans) = 0 then
        return 0;
    end if;
    insert into pgbaton.lease_loss (queue_id, jobs)
    select s.queue_id, sum(s.hi - s.lo + 1) from unnest(spans) as s where s.lease_until < v_now group by s.queue_id;
    insert into pgbaton.lost_attempt (job_id, claimed_at, lost_at, queue_id, attempt, worker_id, reason)
    select
        generate_series(s.lo, s.hi), s.claimed_at, v_now, s.queue_id, s.attempt, s.worker_id,
        pgbaton._truncate_text(_recover.reason, 1000)
    from unnest(spans) as s
    -- A worker that comes back can release the job, and its next attempt then has the same number.
    on conflict on constraint lost_attempt_pkey do update
    set claimed_at = excluded.claimed_at, lost_at = excluded.lost_at, worker_id = excluded.worker_id,
        reason = excluded.reason;
    -- The worker never acknowledged these cancellations.
    perform pgbaton._archive(
        array(select s::pgbaton.span from unnest(spans) as s where s.state = 'cancelling'), 'unknown_stopped'
    );

    v_active := array(select s::pgbaton.span from unnest(spans) as s where s.state = 'active');
    v_spent_ids := array(
        select j.job_id from pgbaton._jobs_of(v_active) as j where j.is_spent
        union
        select unnest(pgbaton._crashing_jobs(v_active))
        order by 1
    );
    v_spent := array(
        select s::pgbaton.span from unnest(v_active) as s
        where s.lo = s.hi and (s.lo in (select unnest(v_spent_ids))) is true
    );
    perform pgbaton._reinsert_claimable(
        pgbaton._isolate_suspects(array(
            select s::pgbaton.span from unnest(v_active) as s
            where s.lo < s.hi or s.lo not in (select unnest(v_spent_ids))
        )),
        'unknown_retry', v_now
    );
    if cardinality(v_spent_ids) > cardinality(v_spent) then
        -- Longer spans were inserted whole. Detach their jobs that have no attempt left.
        v_spent := v_spent || pgbaton._detach_jobs(v_spent_ids, array['unknown_retry']::pgbaton.job_state[]);
    end if;
    if cardinality(v_spent_ids) > 0 then
        perform pgbaton._fail(
            v_spent, v_spent_ids, array_fill(reason, array[cardinality(v_spent_ids)]), false, null, array(
                -- The failure replaces the last error. If no attempt has that, it tells where the handler hung.
                select (
                    select r.last_error || chr(10) || reason from pgbaton.job_report as r
                    where r.job_id = i.id and not exists (
                        select from pgbaton.job_error as e where e.job_id = i.id and e.message = r.last_error
                    )
                )
                from unnest(v_spent_ids) as i (id)
            )
        );
    end if;
    -- In a stately queue, a job also fails if another job of its key waits for a retry.
    v_spent_ids := v_spent_ids || array(
        select s.lo from unnest(v_active) as s
        where case when s.policy = 'stately' then (pgbaton._live_span(s.lo)).state = 'failed' end
    );
    if cardinality(v_spent_ids) > 0 then
        insert into pgbaton.lease_failure (job_id, lease_token, lease_until, failed_at, lane_id, attempt)
        select j.job_id, (j.span).lease_token, (j.span).lease_until, v_now, (j.span).lane_id, (j.span).attempt
        from pgbaton._jobs_of(v_active) as j
        where (j.job_id in (select unnest(v_spent_ids))) is true;
        -- Names no job: the caller may be restricted to other queues.
        raise notice using errcode = '01B01', message = 'a job lost the lease of its last attempt and failed';
    end if;
    return pgbaton._count_jobs(spans);
end;
$$;
