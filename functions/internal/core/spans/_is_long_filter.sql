-- Whether a filter names so many job types that _lane_matches, which searches them for each lane, is slower than
-- _filter_lanes. Null means no. Must stay inlinable.
create or replace function pgbaton._is_long_filter(job_types text[], types_by_queue jsonb)
returns boolean
language sql stable
as $$
    select cardinality(job_types) > 32 or pg_column_size(types_by_queue) > 1024
$$;
