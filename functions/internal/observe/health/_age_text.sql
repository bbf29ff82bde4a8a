-- An age in whole minutes, hours or days.
create or replace function pgbaton._age_text(age interval)
returns text
language sql immutable parallel safe
as $$
    select case
        when age >= '2 days' then div(extract(epoch from age), 86400)::text || ' days'
        when age >= '2 hours' then div(extract(epoch from age), 3600)::text || ' hours'
        when age >= '2 minutes' then div(extract(epoch from age), 60)::text || ' minutes'
        else 'less than 2 minutes'
    end
$$;
