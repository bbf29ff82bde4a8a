-- The arguments of create_queue and update_queue that are stored as by set_setting, without those that are null.
-- Raises 22023.
create or replace function pgbaton._given_settings(queue text, longest_wait interval, max_lost_leases integer)
returns table (name text, value text)
language plpgsql stable
as $$
begin
    for name, value in
        select g.name, g.value
        from (
            values
            -- Unlike a cast, this reads the same under every IntervalStyle.
            ('longest_wait', case when longest_wait is not null then concat_ws(
                ' ', nullif(12 * extract(year from longest_wait) + extract(month from longest_wait), 0) || ' months',
                nullif(extract(day from longest_wait), 0) || ' days', nullif(trim_scale(
                    3600 * extract(hour from longest_wait) + 60 * extract(minute from longest_wait)
                    + extract(second from longest_wait)
                ), 0) || ' seconds'
            ) end),
            ('max_lost_leases', max_lost_leases::text)
        ) as g (name, value)
        where g.value is not null
    loop
        perform pgbaton._check_setting(name, value, queue);
        return next;
    end loop;
end;
$$;
