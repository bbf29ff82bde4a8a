-- Finds the rows of packed columns that _unpack_chunk refuses, by bisection. With sets_aside it returns them in order,
-- as _bad_row describes them. Otherwise, or if the fault is not the row's own, it raises the first error with the row's
-- position.
create or replace function pgbaton._bad_rows(
    queue pgbaton.queue, run_id text, packed bytea[], part integer, first_row integer, size integer, sets_aside boolean
)
returns setof jsonb
language plpgsql volatile
as $$
declare
    v_half constant integer := size / 2;
    v_state text;
    v_message text;
    v_hint text;
    v_row jsonb;
begin
    begin
        perform pgbaton._unpack_chunk(queue, run_id, packed);
        return;
    exception when data_exception or sqlstate 'PB000' or statement_too_complex then
        get stacked diagnostics v_state = returned_sqlstate, v_message = message_text, v_hint = pg_exception_hint;
    end;
    if size > 1 then
        return query select * from pgbaton._bad_rows(
            queue, run_id, pgbaton._packed_rows(packed, int8multirange(int8range(1, v_half + 1))),
            part, first_row, v_half, sets_aside
        );
        return query select * from pgbaton._bad_rows(
            queue, run_id, pgbaton._packed_rows(packed, int8multirange(int8range(v_half + 1, null))),
            part, first_row + v_half, size - v_half, sets_aside
        );
        return;
    end if;
    v_row := pgbaton._bad_row(queue, packed, v_state, v_message);
    if sets_aside and (v_state not like 'PB%' or v_state in ('PB002', 'PB005', 'PB011')) then
        return query select v_row || jsonb_build_object('partition', part, 'row', first_row);
        return;
    end if;
    raise exception using
        errcode = v_state,
        -- Spark Connect passes on the message alone.
        message = format('%s (SQLSTATE %s, row %s of partition %s)', v_row ->> 'reason', v_state, first_row, part),
        hint = v_hint;
end;
$$;
