-- The name of a time zone for AT TIME ZONE, which would read these four as abbreviations without daylight saving.
create or replace function pgbaton._cron_zone(time_zone text)
returns text
language sql immutable parallel safe
as $$
    select case upper(time_zone collate "C")
        when 'CET' then 'Europe/Brussels'
        when 'MET' then 'Europe/Brussels'
        when 'EET' then 'Europe/Athens'
        when 'WET' then 'Europe/Lisbon'
        else time_zone
    end
$$;
