-- The rings that have a watermark, and the queues whose joint turns have one. Reads one index entry for each.
create or replace function pgbaton._marked_rings()
returns table (id integer)
language plpgsql stable
rows 10
as $$
begin
    id := 2147483647;
    loop
        select w.lane_id into id from pgbaton.watermark as w where w.kind = 'turn' and w.lane_id < id
        order by w.kind desc, w.lane_id desc, w.value desc
        limit 1;
        exit when not found;
        return next;
    end loop;
end;
$$;
