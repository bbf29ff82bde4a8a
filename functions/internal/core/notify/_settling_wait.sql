-- How long a worker may sleep that a producer of a keyed job may have missed; null if this sets no bound.
-- has_dry_key: from _missed_commits.
--
-- If a worker misses a job without a key, the next job wakes it. If it misses a key's first job, all later ones wait
-- behind that job and wake nobody. So it checks again after a fifth of the time that it has waited. That finds a short
-- request's commit within milliseconds, and reaches _recheck_time after a second.
create or replace function pgbaton._settling_wait(sleeper pgbaton.sleeper, at timestamptz, has_dry_key boolean)
returns interval
language plpgsql volatile
as $$
declare
    v_wait constant interval := greatest((at - sleeper.asleep_at) / 5, pgbaton._first_recheck_time());
    v_floor constant bigint := pgbaton._sleeper_floor();
    v_others record;
begin
    select
        bool_or(s.is_settled) as is_one_settled,
        bool_or(not s.is_settled and s.asleep_at > sleeper.asleep_at) as is_one_newer
    into v_others
    from pgbaton._fellow_sleepers(v_floor, sleeper) as s
    where s.asleep_until > at - pgbaton._first_recheck_time();
    return case
        when v_others.is_one_newer then null  -- of the workers with one filter, only the last to register checks
        -- Every producer of a claimable job notifies a settled worker.
        when has_dry_key or (sleeper.is_settled or v_others.is_one_settled) is not true then v_wait
    end;
end;
$$;
