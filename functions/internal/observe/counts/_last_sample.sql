-- A queue's latest sample in the day before at, which is in the given minute of the day; null if there is none.
create or replace function pgbaton._last_sample(queue_id integer, minute integer, at timestamptz)
returns pgbaton.queue_sample
language plpgsql stable
as $$
declare
    v_sample pgbaton.queue_sample;
    v_end integer;
begin
    -- Today's part of the ring, then yesterday's.
    foreach v_end in array array[minute, 1440] loop
        select s.* into v_sample from pgbaton.queue_sample as s
        where s.queue_id = _last_sample.queue_id and s.minute < v_end
            and s.sampled_at between at - interval '24 hours' and at
        order by s.minute desc
        limit 1;
        exit when found;
    end loop;
    return v_sample;
end;
$$;
