-- The hash of a row's values: 32 bytes for the payload, then 8 each for the key and the tenant, which are zeros if the
-- row has none. Null members and the trailing zeros of numbers do not count. It must never change, or answered rows
-- would run again. map_paths: see spark_hash_values.
create or replace function pgbaton._values_hash(
    payload jsonb, singleton_key text, tenant_tag text, map_paths jsonpath[]
)
returns bytea
language plpgsql stable
as $$
declare
    v_text text := jsonb_strip_nulls(payload)::text;
    v_path jsonpath;
begin
    foreach v_path in array map_paths loop
        if jsonb_path_query_array(payload, v_path) @? '$[*].* ? (@.type() == "null")' then
            v_text := v_text || ' ' || jsonb_path_query_array(payload, v_path)::text;
        end if;
    end loop;
    if strpos(v_text, '.') > 0 and v_text ~ '[.][0-9]*0([],}]|$)' then
        -- Without the escaped quotes, every other part lies outside strings.
        select string_agg(
            case when p.n % 2 = 0 then p.part else regexp_replace(
                regexp_replace(p.part, E'[.]0+\\M', '', 'g'), E'([.][0-9]*[1-9])0+\\M', E'\\1', 'g'
            ) end, '"' order by p.n
        ) into v_text
        from string_to_table(replace(replace(v_text, E'\\\\', chr(1)), E'\\"', chr(2)), '"')
            with ordinality as p (part, n);
        v_text := replace(replace(v_text, chr(1), E'\\\\'), chr(2), E'\\"');
    end if;
    return sha256(convert_to(v_text, 'UTF8'))
        || coalesce(substr(sha256(convert_to(singleton_key, 'UTF8')), 1, 8), int8send(0))
        || coalesce(substr(sha256(convert_to(tenant_tag, 'UTF8')), 1, 8), int8send(0));
end;
$$;
