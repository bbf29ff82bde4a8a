-- A stored change for people, with its durations in words. Without changed_values, it is its stored sentence.
create or replace function pgbaton._change_text(change text, changed_values jsonb)
returns text
language plpgsql stable
as $$
begin
    return pgbaton._truncate_text(coalesce((
        select string_agg(concat(c.entry ->> 'setting', w.words), ', ' order by c.number)
        from jsonb_array_elements(changed_values) with ordinality as c (entry, number)
        cross join lateral (
            select string_agg(format(' %s %s', s.side, coalesce(nullif(concat_ws(
                ' per ', c.entry -> s.side ->> 'text',
                case when c.entry -> s.side ? 'seconds' then pgbaton._duration_text(
                    make_interval(secs => least((c.entry -> s.side ->> 'seconds')::float8, 1e12))
                ) end
            ), ''), 'none')), '' order by s.side)
            from unnest('{from,to}'::text[]) as s (side)
        ) as w (words)
    ), change), 200);
end;
$$;
