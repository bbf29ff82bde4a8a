-- A stored change for people. It is stored only as text, with intervals as SQL writes them, so those are put into
-- words. What stands in double quotes is a user's text, and stays as it is.
create or replace function pgbaton._change_text(change text)
returns text
language plpgsql stable
as $$
begin
    return (
        select string_agg(coalesce(' ' || pgbaton._duration_text(p.part[2]::interval), p.part[1]), '' order by p.number)
        from regexp_matches(
            pgbaton._truncate_text(change, 200),
            E'("(?:[^"\\\\]|\\\\.)*"?| ((?:[0-9]{1,5} days? )?[0-9]{2,4}:[0-5][0-9]:[0-5][0-9](?:[.][0-9]{1,6})?)|.)',
            'g'
        ) with ordinality as p (part, number)
    );
end;
$$;
