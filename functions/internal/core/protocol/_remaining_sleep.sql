-- The rest of the sleep of a worker that has just reported, if it need not read its lanes; otherwise null. Call it
-- under READ COMMITTED, after the outcomes have notified workers.
-- Its row must stand and be new. It then reads all lanes within _recheck_time anyway, also in an announced claim, and
-- until then each job wakes it or a fellow. The fellows must have been idle for less than the rest of its sleep: its
-- next job then probably comes first, so the reading is saved rather than put off.
create or replace function pgbaton._remaining_sleep(
    worker_id text, filter pgbaton.worker_filter, max_wait interval, filter_id bigint
)
returns interval
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_floor constant bigint := pgbaton._sleeper_floor();
    v_wait interval;
begin
    -- In these cases a job may become claimable without ending anyone's registration.
    if pgbaton._event_floor() is not null or pgbaton._has_skipped_notifications(v_now)
        or pgbaton._has_snapshot_producers(v_now) or pgbaton._has_cohorts() or filter.unavailable is not null
    then
        return null;
    end if;
    select s.asleep_until - v_now into v_wait
    from pgbaton.sleeper as s
    where s.worker_id = _remaining_sleep.worker_id and s.id >= v_floor and s.role_name = pgbaton._actor()
        and s.takes_turns and s.seen_from is null and s.announced_at is null
        and (s.job_types, s.types_by_queue, s.tags, s.filter_id)
        is not distinct from (filter.job_types, filter.types_by_queue, filter.tags, _remaining_sleep.filter_id)
        and s.queue_ids is not distinct from case when filter.queue_names is not null then array(
            select q.id from pgbaton.queue as q where q.name = any (filter.queue_names) order by q.id + 0
        ) end
        and (
            select min(f.asleep_at) from pgbaton._fellow_sleepers(v_floor, s) as f where f.asleep_until > v_now
        ) > v_now - (s.asleep_until - v_now)
    order by s.worker_id desc, s.id desc
    limit 1;
    return case when v_wait > '0' and v_wait <= least(max_wait, pgbaton._recheck_time()) then v_wait end;
end;
$$;
