-- Raises 22023 if the tags of a job name several tenants, or one with an empty name.
create or replace function pgbaton._check_tenant_tags(queue pgbaton.queue, tags text[])
returns void
language plpgsql stable
as $$
declare
    v_others constant text[] := array_remove(tags, 'tenant:' || pgbaton._tenant_of(tags));
begin
    if exists (select from unnest(v_others) as t (tag) where starts_with(t.tag, 'tenant:')) then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('a job of queue "%s" has several tenants, or one with an empty name', queue.name),
            hint = 'Name one tenant, which is stored as the tag "tenant:NAME", or none. In Spark, null is none.';
    end if;
end;
$$;
