-- Whether a lane passes a worker's filter. types_by_queue lists, by queue id, the job types of queues from which only
-- some are wanted. Must stay inlinable.
create or replace function pgbaton._lane_matches(
    queue_id integer, job_type text, lane_tags text[], job_types text[], types_by_queue jsonb, tags text[]
)
returns boolean
language sql stable
as $$
    select (job_types is null or job_type = any (job_types)) and lane_tags @> tags
        and (types_by_queue is null or coalesce(types_by_queue -> queue_id::text ? job_type, true))
$$;
