-- Whether the span from lo to hi contains any job from first to last. A span has at most 64 jobs, which bounds both lo
-- and hi on both sides, so an index on either can be used. Must stay inlinable.
create or replace function pgbaton._overlaps(lo bigint, hi bigint, first bigint, last bigint)
returns boolean
language sql immutable parallel safe
as $$ select lo > first - 64 and lo <= last and hi >= first and hi <= least(last, 9223372036854775744) + 63 $$;
