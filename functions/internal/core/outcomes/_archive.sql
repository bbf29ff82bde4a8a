-- Writes detached spans to history in a final state, records their answers, passes the batons that they held, frees
-- their capacity and notifies their dependents. wakes: see _release_capacity.
create or replace function pgbaton._archive(
    spans pgbaton.span[], state pgbaton.job_state, resolution text default null, wakes boolean default true
)
returns void
language plpgsql volatile
as $$
declare
    v_hold_keys boolean := spans[1].held_key is not null;
begin
    if state = 'unknown_stopped' then
        -- One row for each job, with its token, so that _complete_late can still accept its completion.
        insert into pgbaton.job_history (
            lo, hi, claimed_at, started_at, finished_at, run_at, lease_token, day, queue_id, lane_id, state, attempt,
            extra_attempts, worker_id, resolution
        )
        select
            g.id, g.id, s.claimed_at, s.started_at, pgbaton._now(), nullif(s.run_at, 'infinity'), s.lease_token, s.day,
            s.queue_id, s.lane_id, _archive.state, s.attempt, s.extra_attempts, s.worker_id, _archive.resolution
        from unnest(spans) as s
        cross join lateral generate_series(s.lo, s.hi) as g (id);
    else
        insert into pgbaton.job_history (
            lo, hi, claimed_at, started_at, finished_at, run_at, day, queue_id, lane_id, state, attempt,
            extra_attempts, worker_id, resolution
        )
        select
            s.lo, s.hi, s.claimed_at, s.started_at, pgbaton._now(), nullif(s.run_at, 'infinity'), s.day, s.queue_id,
            s.lane_id, _archive.state, s.attempt, s.extra_attempts, s.worker_id, _archive.resolution
        from unnest(spans) as s;
    end if;
    if pgbaton._any_keeps_answers(spans) then
        perform pgbaton._record_answers(array(select generate_series(s.lo, s.hi) from unnest(spans) as s));
    end if;
    if not v_hold_keys and cardinality(spans) > 1 then
        v_hold_keys := exists (select from unnest(spans) as s where s.held_key is not null);
    end if;
    if v_hold_keys then
        perform pgbaton._pass_batons_of(spans);
    end if;
    if pgbaton._has_dependencies_or_limits() then
        perform pgbaton._release_capacity(spans, wakes);
        perform pgbaton._notify_dependents(spans, state = 'completed');
        if state <> 'completed' then
            -- No later event would remove the rows of a blocked job, and health() reads them.
            delete from pgbaton.job_wait as w where (w.child_id, w.level, w.no) in (
                select n.child_id, n.level, n.no from pgbaton.job_wait as n
                where n.child_id = any (array(
                    select generate_series(s.lo, s.hi) from unnest(spans) as s
                    where pgbaton._waits_for_parents(s.run_at)
                ))
                    and (n.blocked_at is not null) is true
                for update skip locked
            );
        end if;
    end if;
end;
$$;
