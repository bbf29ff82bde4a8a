-- The dependencies of one job as _insert_waits takes them; null if after is null or empty. run_at: its real due time.
-- Must stay inlinable.
create or replace function pgbaton._make_wait(after bigint[], on_failed text, run_at timestamptz)
returns jsonb
language sql stable parallel safe
as $$
    select case
        when cardinality(after) > 0 then jsonb_build_object('after', after, 'on_failed', on_failed, 'run_at', run_at)
    end
$$;
