-- Long waits that fail no check of health(), because they may be intended. queue_ids: null for all queues.
create or replace function pgbaton._find_long_waits(at timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql stable
as $$
declare
    v_before constant timestamptz := pgbaton._long_ago(at);
begin
    return query
    select * from pgbaton._find_held_jobs(at, v_before, queue_ids)
    union all
    select * from pgbaton._find_held_keys(at, v_before, queue_ids)
    union all
    select * from pgbaton._find_pauses(at, v_before, queue_ids)
    union all
    select * from pgbaton._find_lock_waits(at, queue_ids)
    union all
    select * from pgbaton._find_filling_lists(at, v_before, queue_ids)
    union all
    select * from pgbaton._find_skipped_runs(v_before, queue_ids)
    union all
    select * from pgbaton._find_expired_jobs(at, queue_ids);
end;
$$;
