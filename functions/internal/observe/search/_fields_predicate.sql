-- A predicate on payloads for the condition fields of a filter: each dotted path leads to its text, or to the number,
-- boolean or null that the text spells.
create or replace function pgbaton._fields_predicate(fields jsonb)
returns jsonpath
language plpgsql stable
as $$
begin
    return ('strict ' || (
        select string_agg(format('(%1$s == %2$s || %1$s == %3$s)', p.path, to_jsonb(f.value), case
            when f.value ~ '^(-?(0|[1-9][0-9]{0,254})([.][0-9]{1,255})?([eE][-+]?[0-9]{1,3})?|true|false|null)$'
            then f.value::jsonb else to_jsonb(f.value)
        end), ' && ')
        from jsonb_each_text(fields) as f
        cross join lateral (select '$.' || replace(to_jsonb(f.key)::text, '.', '"."')) as p (path)
    ))::jsonpath;
end;
$$;
