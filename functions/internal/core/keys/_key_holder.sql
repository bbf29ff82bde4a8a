-- The span that holds the baton of a key, or a row of nulls.
create or replace function pgbaton._key_holder(queue_id integer, singleton_key text)
returns pgbaton.span
language plpgsql stable
as $$
declare
    v_span pgbaton.span;
begin
    select s.* into v_span from pgbaton._key_holders(_key_holder.queue_id, _key_holder.singleton_key) as s;
    return v_span;
end;
$$;
