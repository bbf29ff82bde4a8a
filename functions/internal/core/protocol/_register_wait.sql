-- Stores the sleeper row from _look_for_work, and returns how long the worker may sleep.
-- wait: the time from at until its next claim is useful. limited_ids: from _claimable_queues.
-- may_be_missed and has_dry_key: from _missed_commits.
create or replace function pgbaton._register_wait(
    sleeper pgbaton.sleeper, limited_ids integer[], at timestamptz, wait interval, max_wait interval,
    may_be_missed boolean default false, has_dry_key boolean default false
)
returns interval
language plpgsql volatile
as $$
declare
    v_longest constant interval := least(
        max_wait, case when not sleeper.is_settled then pgbaton._recheck_time() end,
        case
            when (may_be_missed or has_dry_key) and wait > '0' then pgbaton._settling_wait(sleeper, at, has_dry_key)
        end
    );
    v_wait interval := least(wait, v_longest);
begin
    if pgbaton._has_solo_jobs() and pgbaton._solo_limit(sleeper.worker_id) = 0 then  -- wake-ups must go to others
        perform pgbaton._unregister_sleeper(sleeper.worker_id);
        return least(max_wait, pgbaton._recheck_time());
    end if;
    if sleeper.takes_turns and wait > '0' and wait < v_longest then
        v_wait := least(
            pgbaton._staggered_time(pgbaton._sleeper_floor(), sleeper, pgbaton._add_interval(at, wait)) - at, v_longest
        );
    end if;
    -- Workers that take turns store the exact time, because _staggered_time compares it for equality.
    sleeper.asleep_until := pgbaton._add_interval(
        at, case when sleeper.takes_turns and wait > '0' then v_wait else greatest(v_wait, pgbaton._recheck_time()) end
    );
    if limited_ids is null then
        sleeper.expected_by := null;
    else
        -- Only a worker that can claim nothing begins to wait for a limit. One that finds a job has what is left of its
        -- offer to claim it, so it cannot keep the capacity by registering. A cohort would hide the job from it.
        sleeper.expected_by := case
            when (case when pgbaton._has_cohorts() then pgbaton._held_cohort(sleeper.worker_id) end) is not null
                then null
            when wait > '0' then sleeper.asleep_until + pgbaton._offer_time()
            when sleeper.expected_by > at then least(sleeper.expected_by, at + pgbaton._offer_time())
        end;
    end if;
    sleeper.limited_ids := case when sleeper.expected_by is not null then limited_ids end;
    perform pgbaton._register_sleeper(sleeper);
    return v_wait;
end;
$$;
