-- The ids of up to 10,000 jobs whose entry in key_block can be deleted: the block ended more than 30 days ago, or the
-- queue was dropped. Locks the entries, and skips those that are locked.
create or replace function pgbaton._old_key_blocks(at timestamptz)
returns text[]
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(10000);
begin
    return pgbaton._found_rows(v_max_rows, array(
        select b.job_id::text from pgbaton.key_block as b
        where b.ended_at < at - interval '30 days'
            or not exists (select from pgbaton.queue as q where q.id = b.queue_id)
        limit v_max_rows
        for update skip locked
    ));
end;
$$;
