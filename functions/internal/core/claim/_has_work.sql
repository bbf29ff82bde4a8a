-- Whether a lane that matches the filter has a job that a worker holding this cohort (null: none) may claim. Locks
-- nothing and ignores the limits of queues. The other arguments are those of _lane_starts.
create or replace function pgbaton._has_work(
    queue_ids integer[], plain_ids integer[], job_types text[], tags text[], cohort bigint default null,
    types_by_queue jsonb default null
)
returns boolean
language plpgsql volatile
as $$
declare
    v_lanes pgbaton.lanes := pgbaton._lane_starts(
        queue_ids, plain_ids, job_types, tags, pgbaton._event_floor(), types_by_queue
    );
begin
    if pgbaton._has_tenant_lanes(v_lanes.lane_ids) then
        v_lanes := pgbaton._open_lanes(v_lanes, tags, case when cohort is null then 1 else 1000 end);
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
