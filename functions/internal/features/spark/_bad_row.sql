-- Describes one packed row that was refused with this error, as spark_bad_rows returns it but without its position.
create or replace function pgbaton._bad_row(queue pgbaton.queue, packed bytea[], state text, reason text)
returns jsonb
language plpgsql stable
as $$
declare
    v_names constant text[] := '{payload,singleton_key,priority,job_type,tags,run_at,dedup_id,after,on_failed,'
        'expires_at,expires_in,order_no}';
    v_columns jsonb := '{}'::jsonb;
    v_value bytea;
    v_holds_key boolean := false;
begin
    for i in 1 .. cardinality(packed) loop
        continue when packed[i] is null;
        v_value := nullif(substr(packed[i], 1, least(length(packed[i]) - 2, 40000)), E'\x01n'::bytea);
        begin
            perform pgbaton._unpack(packed[i]);
            if v_names[i] in ('run_at', 'expires_at') then
                v_value := convert_to(to_jsonb(pgbaton._unpack_times(packed[i])) ->> 0, 'UTF8');
            elsif v_names[i] = 'after' then
                v_value := convert_to(to_jsonb((pgbaton._unpack(packed[i]))[1]::bigint[])::text, 'UTF8');
            elsif v_names[i] = 'singleton_key' and queue.policy = 'fifo' and queue.on_exhausted = 'block' then
                -- If the key itself is bad, so are its other rows.
                perform pgbaton._check_keys(queue, pgbaton._unpack(packed[i]), 1);
                v_holds_key := true;
            end if;
        exception when data_exception or sqlstate 'PB000' then
            if sqlstate = '22021' and state = '22021' then
                reason := format('column "%s" holds %s', v_names[i], case
                    when position(decode('00', 'hex') in packed[i]) > 0
                        then 'a NUL character, which PostgreSQL cannot store'
                    else 'bytes that are not UTF-8'
                end);
            end if;
        end;
        v_columns := v_columns || jsonb_build_object(v_names[i], encode(v_value, 'hex'));
    end loop;
    return jsonb_build_object('sqlstate', state, 'reason', reason, 'columns', v_columns, 'holds_key', v_holds_key);
end;
$$;
