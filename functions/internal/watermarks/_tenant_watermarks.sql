-- The lanes of tenants (kind lane) or the rings (kind turn) with a watermark that is not proven; all with a watermark
-- if proven is 0. Must stay inlinable.
create or replace function pgbaton._tenant_watermarks(kind text, proven xid8)
returns table (id integer)
language sql stable
as $$
    select distinct w.lane_id + 0 from pgbaton.watermark as w
    where (w.lane_id < 0) is true and w.below_xid >= proven and (w.kind = _tenant_watermarks.kind) is true
$$;
