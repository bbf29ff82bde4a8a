-- An action as the SQL call that applies it. A value that the caller must choose is an ellipsis.
create or replace function pgbaton._call_text(action text, arguments jsonb)
returns text
language sql stable strict
as $$
    select format('pgbaton.%s(%s)', action, string_agg(a.key || ' => ' || case jsonb_typeof(a.value)
        when 'null' then '…'
        when 'string' then pgbaton._literal(a.value #>> '{}')
        when 'array' then 'array' || a.value::text
        else a.value::text
    end, ', '))
    from jsonb_each(arguments) as a
$$;
