-- A value below every value that the sequence will still return.
create or replace function pgbaton._sequence_value(sequence regclass)
returns bigint
language plpgsql volatile
set jit = off
as $$
declare
    v_value bigint := pg_sequence_last_value(sequence);
begin
    if v_value is null then  -- unused, or restarted
        execute format('select last_value - 1 from %s', sequence) into v_value;
    end if;
    return v_value;
end;
$$;
