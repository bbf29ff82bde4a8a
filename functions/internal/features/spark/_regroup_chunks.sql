-- Regroups the staged rows of these attempts into slices, keeping their order, and returns their number. Rows with a
-- key from bounds[n] up to the next bound are staged under _slice_attempt(seed, n); n is 0 for keys below the first
-- bound. Locks no key.
create or replace function pgbaton._regroup_chunks(
    queue pgbaton.queue, attempts uuid[], bounds bytea[], seed uuid, write_id uuid
)
returns bigint
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_chunk pgbaton.spark_chunk;
    v_piece pgbaton.spark_chunk;
    v_pieces integer := 0;
    v_rows bigint := 0;
begin
    -- Locks the chunks in the same order as spark_abort, to avoid a deadlock.
    perform from pgbaton.spark_chunk as c where c.attempt = any (attempts)
    order by c.attempt, c.chunk_no
    for update;
    for v_chunk in
        select c.* from pgbaton.spark_chunk as c
        where c.queue = queue.name and c.attempt = any (attempts)
        order by c.part, coalesce(c.write_id, c.attempt), c.chunk_no
    loop
        for v_piece in select * from pgbaton._split_chunk(v_chunk, bounds) loop
            v_pieces := v_pieces + 1;
            v_rows := v_rows + v_piece.jobs;
            v_piece.attempt := pgbaton._slice_attempt(seed, v_piece.part);
            v_piece.part := 0;
            v_piece.chunk_no := v_pieces;
            v_piece.write_id := write_id;
            v_piece.staged_at := v_now;
            insert into pgbaton.spark_chunk values (v_piece.*);
        end loop;
    end loop;
    delete from pgbaton.spark_chunk as c where c.queue = queue.name and c.attempt = any (attempts);
    return v_rows;
end;
$$;
