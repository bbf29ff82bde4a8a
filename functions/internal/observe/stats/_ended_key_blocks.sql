-- The ids of up to 10,000 jobs whose entry in key_block is still open although they no longer block their key. Locks
-- the entries, and skips those that are locked or were updated at this time.
create or replace function pgbaton._ended_key_blocks(at timestamptz)
returns text[]
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(10000);
begin
    return pgbaton._found_rows(v_max_rows, array(
        select b.job_id::text from pgbaton.key_block as b
        where b.ended_at is null and b.noted_at <> at and not exists (
            select from only pgbaton.span as s where s.lo = b.job_id and pgbaton._blocks_key(s) offset 0
        )
        limit v_max_rows
        for update skip locked
    ));
end;
$$;
