-- Whether the span from lo to hi contains a job. _overlaps explains the redundant bounds. Must stay inlinable.
create or replace function pgbaton._covers(lo bigint, hi bigint, job_id bigint)
returns boolean
language sql immutable parallel safe
as $$
    select
        lo > greatest(job_id, -9223372036854775744) - 64 and lo <= job_id
        and hi >= job_id and hi <= least(job_id, 9223372036854775744) + 63
$$;
