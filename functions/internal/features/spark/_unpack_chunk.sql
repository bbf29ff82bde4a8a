-- A validated chunk from the packed columns of spark_inbox, in the order of the view. Raises
-- what _unpack and _check_chunk raise.
create or replace function pgbaton._unpack_chunk(queue pgbaton.queue, run_id text, packed bytea[])
returns pgbaton.spark_chunk
language plpgsql volatile
as $$
declare
    v_chunk pgbaton.spark_chunk;
begin
    v_chunk.run_id := run_id;
    -- Parsed row by row: a cast of the whole array would keep the parser's buffers of every row until its end. Escapes
    -- are left, since JSON cannot contain byte 1.
    if packed[1] is not null then
        v_chunk.payloads := array(
            select v.value::jsonb from (select unnest(pgbaton._split_packed(packed[1]))) as v (value)
        );
    end if;
    v_chunk.singleton_keys := pgbaton._unpack(packed[2]);
    v_chunk.priorities := pgbaton._unpack(packed[3])::integer[];
    v_chunk.job_types := pgbaton._unpack(packed[4]);
    v_chunk.tags := pgbaton._unpack(packed[5]);
    v_chunk.run_ats := pgbaton._unpack_times(packed[6]);
    v_chunk.dedup_ids := pgbaton._unpack(packed[7]);
    v_chunk.expires_ats := pgbaton._unpack_times(packed[10]);
    v_chunk.expires_ins := pgbaton._unpack(packed[11])::interval[];
    v_chunk.order_nos := pgbaton._unpack(packed[12])::bigint[];
    v_chunk.waits := pgbaton._check_chunk(queue, v_chunk, pgbaton._unpack(packed[8]), pgbaton._unpack(packed[9]));
    return v_chunk;
end;
$$;
