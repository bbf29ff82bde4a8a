-- The values in which a claim passes its filter and its queues.
create type pgbaton.worker_filter as (
    queue_names text[], unavailable text[], job_types text[], types_by_queue jsonb, tags text[]
);
create type pgbaton.queue_set as (ids integer[], plain_ids integer[], limited_ids integer[], lease interval);
