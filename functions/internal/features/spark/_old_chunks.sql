-- Locks and returns up to 50 chunks that were staged more than a day ago, each as "attempt chunk_no". Never waits.
create or replace function pgbaton._old_chunks(at timestamptz)
returns text[]
language plpgsql volatile
as $$
declare
    v_max_rows constant integer := pgbaton._row_limit_in_time(50);
begin
    return pgbaton._found_rows(v_max_rows, array(
        select format('%s %s', o.attempt, o.chunk_no) from pgbaton.spark_chunk as o
        where o.staged_at < at - interval '1 day'
        limit v_max_rows
        for update skip locked
    ));
end;
$$;
