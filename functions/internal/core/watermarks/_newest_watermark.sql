-- The highest watermark of a kind and lane (0 for kinds without lanes), if there is one.
-- The order repeats all columns of the index, so that the scan starts at its end and meets no dead rows.
create or replace function pgbaton._newest_watermark(kind text, lane_id integer)
returns setof pgbaton.watermark
language sql stable
as $$
    select w.* from pgbaton.watermark as w
    where w.kind = _newest_watermark.kind and w.lane_id = _newest_watermark.lane_id
    order by w.kind desc, w.lane_id desc, w.value desc
    limit 1
$$;
