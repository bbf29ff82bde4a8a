-- The id below which all release rows and rewinds have been processed, except those that a long transaction committed
-- late. To find those, a sweep passes proven and gets the watermark of _newest_proven_watermark. 0 if there is none.
create or replace function pgbaton._event_watermark(proven xid8 default null)
returns bigint
language plpgsql stable
as $$
begin
    if proven is null then
        return coalesce((select w.value from pgbaton._newest_watermark('released', 0) as w), 0);
    end if;
    return coalesce((select w.value from pgbaton._newest_proven_watermark('released', 0, proven) as w), 0);
end;
$$;
