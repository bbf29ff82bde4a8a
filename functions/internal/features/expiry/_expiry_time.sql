-- The deadline of a job that is enqueued now and is due at run_at; null if it has none. It is before the year 10000 in
-- every time zone, so that clients can read it. Must stay inlinable.
create or replace function pgbaton._expiry_time(expires_at timestamptz, expires_in interval, run_at timestamptz)
returns timestamptz
language sql volatile
as $$
    select case
        when expires_in is not null
            then least(pgbaton._add_interval(greatest(pgbaton._now(), run_at), expires_in), '9999-12-31 00:00+00')
        when expires_at is not null then least(expires_at, '9999-12-31 00:00+00')
    end
$$;
