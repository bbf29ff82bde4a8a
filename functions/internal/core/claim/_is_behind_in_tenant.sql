-- Whether the waiting workers that take a lane would leave its tenant's next start to the worker of this filter or to
-- another waiting one. ahead_ids: the lanes of the tenant that have waited longer for a start.
create or replace function pgbaton._is_behind_in_tenant(
    lane pgbaton.lane, ahead_ids integer[], filter pgbaton.worker_filter, waiting pgbaton.sleeper[]
)
returns boolean
language plpgsql stable
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
begin
    return exists (
        select from pgbaton.lane as l
        cross join lateral (
            select count(*) > 0 as is_awaited, bool_or(pgbaton._lane_matches(
                lane.queue_id, lane.job_type, lane.tags, s.job_types, s.types_by_queue, s.tags
            )) as has_same_worker
            from unnest(waiting) as s
            where l.queue_id = any (s.limited_ids)
                and pgbaton._lane_matches(l.queue_id, l.job_type, l.tags, s.job_types, s.types_by_queue, s.tags)
        ) as w
        where l.id = any (ahead_ids) and (l.priority = lane.priority) is true and case
            when w.has_same_worker then false
            when w.is_awaited or pgbaton._lane_matches(
                l.queue_id, l.job_type, l.tags, filter.job_types, filter.types_by_queue, filter.tags
            ) then pgbaton._has_head(l.id, v_event_floor)
        end
    );
end;
$$;
