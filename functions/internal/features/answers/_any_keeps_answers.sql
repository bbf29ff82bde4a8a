-- Whether the queue of one of these spans _keeps_answers.
create or replace function pgbaton._any_keeps_answers(spans pgbaton.span[])
returns boolean
language plpgsql volatile
as $$
declare
    v_mask constant bigint := pg_sequence_last_value('pgbaton.map_queue_seq');
    v_span pgbaton.span;
begin
    if v_mask is not null and spans is not null then
        foreach v_span in array spans loop
            if v_mask & pgbaton._map_queue_bit(v_span.queue_id) <> 0 then
                return true;
            end if;
        end loop;
    end if;
    return false;
end;
$$;
