-- Whether this session ran _claim_maintenance, or found it idle, in the given microseconds before at. Must stay
-- inlinable, so pass no volatile argument such as _now().
create or replace function pgbaton._maintained_within(at timestamptz, micros integer)
returns boolean
language sql volatile
as $$
    -- Compared as text: a session can set this to any value, and a cast could fail.
    select coalesce(
        current_setting('pgbaton.tended_at', true) collate "C"
        between (pgbaton._micros(at) - micros)::text and pgbaton._micros(at)::text,
        false
    )
$$;
