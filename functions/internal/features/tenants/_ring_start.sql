-- Where the scan of a ring's turns starts, or for the id of a queue, that of its joint turns. Must stay inlinable.
create or replace function pgbaton._ring_start(ring_id integer)
returns table (start bigint)
language sql stable
rows 1
as $$
    select coalesce((select w.value from pgbaton._newest_watermark('turn', ring_id) as w), 0) offset 0
$$;
