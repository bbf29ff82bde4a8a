-- quote_nullable for a name in a suggested call. Control characters, invisible ones and unusual spaces become escapes,
-- because psql, terminals and browsers change or drop them, and the pasted call would then name something else.
create or replace function pgbaton._literal(value text)
returns text
language plpgsql stable parallel safe
as $$
declare
    v_unsafe constant text := E'[\\x01-\\x1f\\x7f' || case getdatabaseencoding()
        when 'UTF8' then E'-\\xa0\\xad\\u061c\\u1680\\u180e\\u2000-\\u200f\\u2028-\\u202f\\u205f-\\u206f\\u3000\\ufeff]'
        else ']'
    end;
begin
    if (value collate "C" ~ v_unsafe) is not true then
        return quote_nullable(value);
    end if;
    return (
        select E'E''' || string_agg(case
            when c.letter collate "C" ~ v_unsafe then E'\\u' || lpad(to_hex(ascii(c.letter)), 4, '0')
            when c.letter in ('''', E'\\') then c.letter || c.letter
            else c.letter
        end, '' order by c.place) || ''''
        from unnest(string_to_array(value, null)) with ordinality as c (letter, place)
    );
end;
$$;
