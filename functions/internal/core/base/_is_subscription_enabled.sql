-- Whether a logical subscription to pgbaton's tables is enabled; null if there is none.
create or replace function pgbaton._is_subscription_enabled()
returns boolean
language plpgsql stable
as $$
begin
    return (
        select bool_or(s.subenabled)
        from pg_subscription_rel as r inner join pg_subscription as s on s.oid = r.srsubid
        where r.srrelid = 'pgbaton.queue'::regclass
    );
end;
$$;
