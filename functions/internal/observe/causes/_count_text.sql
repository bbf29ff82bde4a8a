-- A count with its noun, if there is one, such as "1 job" or "1,200 jobs".
create or replace function pgbaton._count_text(amount bigint, noun text default null)
returns text
language plpgsql immutable parallel safe
as $$
begin
    return regexp_replace(amount::text, '([0-9])(?=(?:[0-9]{3})+$)', E'\\1,', 'g')
        || coalesce(' ' || noun || case when amount = 1 then '' else 's' end, '');
end;
$$;
