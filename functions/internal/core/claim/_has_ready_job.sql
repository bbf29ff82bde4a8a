-- Whether a lane that matches the filter has a job that a worker holding this cohort (null: none) may claim. Locks
-- nothing and ignores the limits of queues. The other arguments are those of _scan_starts.
create or replace function pgbaton._has_ready_job(
    queue_ids integer[], plain_ids integer[], filter pgbaton.worker_filter, cohort bigint default null
)
returns boolean
language plpgsql volatile
as $$
declare
    v_lanes pgbaton.lanes := pgbaton._scan_starts(queue_ids, plain_ids, pgbaton._event_floor(), filter);
begin
    if pgbaton._has_tenant_lanes(v_lanes.lane_ids) then
        v_lanes := pgbaton._open_lanes(v_lanes, filter.tags, case when cohort is null then 1 else 1000 end);
    end if;
    if cohort is null then
        return (pgbaton._lane_heads(v_lanes, 1)).lane_ids is not null;
    end if;
    return exists (
        select from unnest(v_lanes.lane_ids, v_lanes.starts) as l (id, start)
        cross join lateral (
            select from pgbaton.claimable_span as s
            where s.lane_id = l.id and s.position >= l.start and pgbaton._fits_cohort(s.state, s.lo, cohort)
            limit 1
        ) as s
    );
end;
$$;
