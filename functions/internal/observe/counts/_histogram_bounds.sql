-- The upper bounds, in seconds, of the histogram buckets of job_totals; the last bucket has none. Changing them does
-- not move stored counts to other buckets.
-- Must stay inlinable.
create or replace function pgbaton._histogram_bounds()
returns double precision[]
language sql immutable parallel safe
as $$ select '{0.01,0.05,0.1,0.5,1,5,15,60,300,900,3600,21600,86400}'::double precision[] $$;
