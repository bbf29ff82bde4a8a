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
        new.packed_expires_in
    ];
    v_chunk pgbaton.spark_chunk;
begin
    perform pgbaton._require_action(v_queue, 'enqueue');
    perform pgbaton._check_run_id(new.run_id);
    if (new.write_id is not null and new.part >= 0 and new.first_row >= 1) is not true then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'write_id, part or first_row is null or out of range',
            hint = 'Pass the UUID of the write. Parts are numbered from 0, and their rows from 1.';
    end if;
    -- The chunk is stored outside this block, so that a large partition does not overflow the subtransaction cache.
    begin
        v_chunk := pgbaton._unpack_chunk(v_queue, new.run_id, v_packed);
    exception when data_exception or sqlstate 'PB000' or statement_too_complex then
        perform pgbaton._refuse_bad_row(v_queue, new.run_id, v_packed, new.part, new.first_row);
        raise;
    end;
    v_chunk.write_id := new.write_id::uuid;
    v_chunk.attempt := gen_random_uuid();
    v_chunk.part := new.part;
    v_chunk.chunk_no := new.first_row;
    perform pgbaton._stage_chunk(v_queue, v_chunk);
    return new;
end;
$$;
