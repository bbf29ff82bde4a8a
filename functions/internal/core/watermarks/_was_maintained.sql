-- Whether run_maintenance has run at or after since. Ignores runs more than a minute after at, which were recorded
-- before the clock was set back. False if the table stays locked for 200 ms.
create or replace function pgbaton._was_maintained(since timestamptz, at timestamptz)
returns boolean
language plpgsql volatile
set lock_timeout = '200ms'
as $$
begin
    return exists (
        select from pgbaton.watermark as w
        where w.kind = 'maintenance' and w.lane_id = 0
            and w.value between pgbaton._micros(since) and pgbaton._micros(at + interval '1 minute')
    );
exception
    when lock_not_available then return false;  -- the caller can still run the tasks that do not need the table
end;
$$;
