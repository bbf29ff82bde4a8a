-- Packed columns with only the rows of these numbers, which count from 1. A column without any of them is null.
create or replace function pgbaton._packed_rows(packed bytea[], numbers int8multirange)
returns bytea[]
language sql immutable parallel safe
as $$
    select array(
        select (
            -- Split as escaped text, which can hold any bytes.
            select decode(string_agg(v.value || E'\x01,', '' order by v.number), 'escape')
            from unnest(trim_array(string_to_array(encode(c.bytes, 'escape'), E'\x01,'), 1))
                with ordinality as v (value, number)
            where v.number <@ numbers
        )
        from unnest(packed) with ordinality as c (bytes, number)
        order by c.number
    )
$$;
