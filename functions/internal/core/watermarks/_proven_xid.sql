-- The argument for _newest_proven_watermark, as recorded by the last sweep; 0 if no watermark is proven.
create or replace function pgbaton._proven_xid()
returns xid8
language plpgsql stable
as $$
begin
    return coalesce((select w.below_xid from pgbaton._newest_watermark('sweep', 0) as w), xid8 '0');
end;
$$;
