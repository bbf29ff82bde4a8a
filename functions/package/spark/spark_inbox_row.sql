-- Trigger of the view spark_inbox: stages one packed chunk. It cannot be called.
-- Raises what spark_stage raises, with the position of the first bad row, 22021 (NUL or invalid UTF-8) or 08P01.
create or replace function pgbaton.spark_inbox_row()
returns trigger
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set array_nulls = on
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(new.queue);
    v_packed constant bytea[] := array[
        new.packed_payload, new.packed_singleton_key, new.packed_priority, new.packed_job_type, new.packed_tags,
        new.packed_run_at, new.packed_dedup_id, new.packed_after, new.packed_on_failed, new.packed_expires_at,
        new.packed_expires_in, new.packed_order_no
    ];
    v_chunk pgbaton.spark_chunk;
    v_size integer;
    v_bad_rows jsonb[];
    v_good int8multirange;
begin
    perform pgbaton._require_action(v_queue, 'enqueue');
    perform pgbaton._check_run_id(new.run_id);
    if (coalesce(new.write_id, new.attempt) is not null and new.part >= 0 and new.first_row >= 1) is not true then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'write_id, part or first_row is null or out of range',
            hint = 'Pass the UUID of the write. Parts are numbered from 0, and their rows from 1.';
    end if;
    -- The chunk is stored outside this block, so that a large partition does not overflow the subtransaction cache.
    begin
        v_chunk := pgbaton._unpack_chunk(v_queue, new.run_id, v_packed);
    exception when data_exception or sqlstate 'PB000' or statement_too_complex then
        v_size := cardinality(string_to_array(encode(new.packed_payload, 'escape'), E'\x01,')) - 1;
        select
            array_agg(b.bad_row),
            int8multirange(int8range(1, v_size + 1)) - range_agg(int8range(n.number, n.number + 1))
        into v_bad_rows, v_good
        from pgbaton._bad_rows(v_queue, new.run_id, v_packed, new.part, new.first_row, v_size, new.sets_aside)
            as b (bad_row)
        cross join lateral (select (b.bad_row -> 'row')::bigint - new.first_row + 1) as n (number);
        if v_bad_rows is null then
            raise;  -- each row is valid by itself
        elsif isempty(v_good) then
            v_chunk.run_id := new.run_id;
            v_chunk.payloads := '{}';
        else
            v_chunk := pgbaton._unpack_chunk(v_queue, new.run_id, pgbaton._packed_rows(v_packed, v_good));
        end if;
        v_chunk.bad_rows := v_bad_rows;
    end;
    v_chunk.write_id := new.write_id::uuid;
    v_chunk.attempt := coalesce(new.attempt::uuid, gen_random_uuid());
    v_chunk.part := new.part;
    v_chunk.chunk_no := new.first_row;
    perform pgbaton._stage_chunk(v_queue, v_chunk);
    return new;
end;
$$;
