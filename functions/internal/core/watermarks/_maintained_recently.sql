-- Whether this session ran _claim_maintenance, or found it idle, in the tenth of a second before at. Must stay
-- inlinable, so pass no volatile argument such as _now().
create or replace function pgbaton._maintained_recently(at timestamptz)
returns boolean
language sql volatile
as $$
    select pgbaton._maintained_within(at, 100000)
$$;
