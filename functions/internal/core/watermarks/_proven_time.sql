-- The time from which a sweep must search for due jobs (kind due) or expired leases (kind lease): ten seconds before
-- _newest_proven_watermark, or -infinity. The margin covers a call that reads the clock and then waits before it stores
-- that time, and so gets its transaction id late.
create or replace function pgbaton._proven_time(kind text, proven xid8)
returns timestamptz
language sql stable
as $$
    select coalesce(pgbaton._from_micros((
        select w.value from pgbaton._newest_proven_watermark(_proven_time.kind, 0, proven) as w
    )) - interval '10 seconds', '-infinity')
$$;
