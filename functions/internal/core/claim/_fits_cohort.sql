-- Whether a worker that holds jobs of this cohort (null: of none) may claim a span. A worker never holds two cohorts,
-- so that a crash implicates only one. Must stay inlinable.
create or replace function pgbaton._fits_cohort(state pgbaton.job_state, lo bigint, cohort bigint)
returns boolean
language sql stable
as $$ select cohort is null or state <> 'unknown_retry' or coalesce(pgbaton._cohort_of(lo) = cohort, true) $$;
