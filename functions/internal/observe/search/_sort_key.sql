-- A key that sorts jobs by time and id: oldest first for direction 1, newest first for -1. Must stay inlinable.
create or replace function pgbaton._sort_key(at timestamptz, job_id bigint, direction integer)
returns bigint[]
language sql stable parallel safe
as $$ select array[direction * pgbaton._micros(at), direction * job_id] $$;
