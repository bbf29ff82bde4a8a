-- A wait that began before this time has lasted longer than _longest_wait, or than its default if that is invalid.
create or replace function pgbaton._long_ago(at timestamptz)
returns timestamptz
language plpgsql stable
as $$
begin
    return at - least(coalesce(pgbaton._longest_wait(), '15 minutes'), '1000 years');
end;
$$;
