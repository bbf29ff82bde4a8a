-- Up to max_rows tenants of a queue that have lanes, limits or a pause, in byte order from first on.
create or replace function pgbaton._tenant_names(queue_id integer, first text, max_rows integer, at timestamptz)
returns setof text
language plpgsql stable
set enable_hashagg = off  -- which would read all names
as $$
begin
    return query
    (
        select distinct l.tenant from pgbaton.lane as l where l.queue_id = _tenant_names.queue_id and l.tenant >= first
        order by l.tenant
        limit max_rows
    )
    union
    (
        select l.tenant from pgbaton.tenant_limit as l where l.queue_id = _tenant_names.queue_id and l.tenant >= first
        order by l.tenant
        limit max_rows
    )
    union
    (
        select distinct p.tenant from pgbaton.timed_pause as p
        where p.queue_id = _tenant_names.queue_id and p.tenant >= first and p.ends_at > at
        order by p.tenant
        limit max_rows
    )
    order by 1
    limit max_rows;
end;
$$;
