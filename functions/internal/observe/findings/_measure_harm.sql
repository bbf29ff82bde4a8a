-- The findings of the rules that measure harm, and so the only ones that can be an alert or fail a check. In every
-- rule, null queue_ids stand for all queues. attempts: their _recent_attempts.
create or replace function pgbaton._measure_harm(at timestamptz, queue_ids integer[], attempts pgbaton.attempt_sample[])
returns setof pgbaton.finding
language plpgsql volatile
as $$
begin
    return query
    select * from pgbaton._find_waits(at, queue_ids)
    union all
    select * from pgbaton._find_lock_waits(at, queue_ids)
    union all
    select * from pgbaton._find_queue_changes(queue_ids)
    union all
    select * from pgbaton._find_failures(attempts, at)
    union all
    select * from pgbaton._find_crashing_jobs(at, queue_ids)
    union all
    select * from pgbaton._find_dead_letters(at, queue_ids)
    union all
    select * from pgbaton._find_expired_jobs(at, queue_ids)
    union all
    select * from pgbaton._find_late_schedules(at, queue_ids)
    union all
    select * from pgbaton._find_skipped_runs(pgbaton._long_ago(at), queue_ids)
    union all
    select * from pgbaton._find_missed_maintenance(at, queue_ids)
    union all
    select * from pgbaton._find_repairs(at, queue_ids)
    union all
    select * from pgbaton._find_restore_faults()
    union all
    select * from pgbaton._find_server_limits(at)
    union all
    select * from pgbaton._find_read_only();
    if pgbaton._longest_wait() is null then
        return next pgbaton._finding(
            'setting', null, null, 'The parameter pgbaton.longest_wait is not a positive interval',
            detail => format('It is %s.', pgbaton._quoted(current_setting('pgbaton.longest_wait'))),
            advice => 'Correct it, with a unit for each number. Until then, 15 minutes are used.'
        );
    end if;
end;
$$;
