-- A rate as a person would say it: "3 per minute", "10 per 90 seconds".
create or replace function pgbaton._rate_words(starts integer, period interval)
returns text
language sql immutable parallel safe
as $$
    select starts || ' per ' || case n.units when 1 then u.name else trim_scale(n.units) || ' ' || u.name || 's' end
    from (values ('day', 86400), ('hour', 3600), ('minute', 60), ('second', 1)) as u (name, seconds)
    cross join lateral (select extract(epoch from period) / u.seconds) as n (units)
    where n.units = trunc(n.units) or u.seconds = 1
    order by u.seconds desc
    limit 1
$$;
