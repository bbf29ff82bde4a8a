-- _expiry_time for parallel arrays, any of which may be null.
create or replace function pgbaton._expiry_times(
    expires_ats timestamptz[], expires_ins interval[], run_ats timestamptz[]
)
returns timestamptz[]
language plpgsql volatile
as $$
begin
    if expires_ins is null and ('9999-12-31 00:00+00' < any (expires_ats)) is not true then
        return expires_ats;
    end if;
    return array(
        select pgbaton._expiry_time(u.expires_at, u.expires_in, u.run_at)
        from unnest(expires_ats, expires_ins, run_ats) as u (expires_at, expires_in, run_at)
    );
end;
$$;
