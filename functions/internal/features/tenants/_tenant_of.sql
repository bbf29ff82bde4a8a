-- The name in the first tag of the form "tenant:NAME", or "default". So jobs without such a tag take turns too.
create or replace function pgbaton._tenant_of(tags text[])
returns text
language plpgsql immutable parallel safe
as $$
declare
    v_tag text;
begin
    foreach v_tag in array coalesce(tags, '{}') loop
        if v_tag like 'tenant:_%' then
            return substr(v_tag, 8);
        end if;
    end loop;
    return 'default';
end;
$$;
