-- Makes the jobs of a queue claimable that _throttle_job deferred and that have not been rescheduled since, and returns
-- how many. The next claim checks the rate again. Considers only keys whose last start was at or after started_after,
-- and whose job was deferred beyond put_off_beyond. Only maintenance passes these, and it gets a limited number.
create or replace function pgbaton._resume_throttled_jobs(
    queue_id integer, at timestamptz, started_after timestamptz default '-infinity',
    put_off_beyond timestamptz default '-infinity'
)
returns bigint
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := case when started_after > '-infinity' then pgbaton._row_limit_in_time(10000) end;
    v_los bigint[];
    v_count bigint;
    v_lane_ids integer[];
begin
    v_los := array(
        select s.lo from (
            select k.queue_id, k.singleton_key, k.put_off_until from pgbaton.key_start as k
            where k.queue_id = _resume_throttled_jobs.queue_id and k.last_at >= started_after
                and k.put_off_until > put_off_beyond
            offset 0
        ) as p
        cross join lateral (
            select o.lo from pgbaton._key_holders(p.queue_id, p.singleton_key) as o
            where not o.ready and o.run_at = p.put_off_until
            offset 0
        ) as s
        limit v_max_rows
    );
    perform pgbaton._note_work_left(cardinality(v_los) = v_max_rows);
    -- Lock in id order, like every call that waits for several spans.
    perform from only pgbaton.span as s where s.lo = any (v_los) order by s.lo for update;
    with freed as (
        update only pgbaton.span as s
        set ready = true, run_at = _resume_throttled_jobs.at, position = nextval('pgbaton.position_seq')
        where s.lo = any (v_los) and s.held_key is not null and s.state in ('pending', 'retry', 'unknown_retry')
            -- The coalesce keeps the planner from choosing a partial index on ready, and reading all of it.
            and not coalesce(s.ready, false) and exists (
                select from pgbaton.key_start as k
                where k.queue_id = s.queue_id and k.singleton_key = s.held_key and k.put_off_until = s.run_at
                offset 0
            )
        returning s.lane_id
    )
    select count(*), array_agg(f.lane_id) into v_count, v_lane_ids from freed as f;
    if pgbaton._has_tenant_lanes(v_lane_ids) then
        perform pgbaton._add_turns(v_lane_ids);
    end if;
    return v_count;
end;
$$;
